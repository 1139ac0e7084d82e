package ringpull.cli.common;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.api.control.TestDaemon;
import ringpull.cli.CommandLineApp;
import ringpull.cli.Ran;
import ringpull.cli.Streams;

/** What commands print is escaped and redacted, and a failure to print it is an error. */
class CommandOutputTest {
    private static final String CONTROLS = "\n" + Character.toString(0x9b) + Character.toString(0x202e);

    @TempDir
    Path directory;

    @Test
    void aFailedPullPrintsNoCredentials() throws IOException {
        Path list = Files.writeString(directory.resolve("list"), """
            https://me:SECRET@127.0.0.1:1/a?X-Amz-Signature=SECRET
            https://me:SECRET/x@127.0.0.1:99999/a b?sig=SECRET
            https://me:a@SECRET@127.0.0.1:1/a
            https://127.0.0.1:1/a?sig=a:SECRET+
            ftp://me:SECRET@127.0.0.1:1/a
            htps:/me:SECRET@127.0.0.1:1/a
            me:SECRET@127.0.0.1:1/a?token=SECRET
            """);
        try (TestDaemon daemon = new TestDaemon(directory)) {
            Ran ran = Ran.against(daemon.socket, "pull", "-f", list.toString());

            assertThat(ran.exitCode()).isNotZero();
            assertThat(ran.out() + ran.err()).contains("127.0.0.1:1/a").doesNotContainIgnoringCase("SECRET");
        }
    }

    @Test
    void aCommandCannotPrintControlCharacters() {
        Ran ran = Ran.of("pki", "init", "--dir", directory + "/a\nFORGED");

        assertThat(ran.out()).contains("a\\nFORGED").doesNotContain("\nFORGED");
    }

    @Test
    void jsonIsRedactedAndKeepsFileNames() {
        StringWriter text = new StringWriter();
        String name = "a:b@c?d=e" + CONTROLS;

        Json.print(
                new CommandOutput(new PrintWriter(text)),
                Json.object().put("note", "https://me:pw@host/?sig=1").put("path", name));

        assertThat(text.toString().strip()).matches("[ -~]+");
        JsonNode json = new Ran(0, text.toString(), "").json();
        assertThat(json.get("note").asText()).isEqualTo("https://***@host/?sig=***");
        assertThat(json.get("path").asText()).isEqualTo(name);
    }

    @Test
    void anUndecodableArgumentIsRefused() {
        assertThat(Ran.of("pki", "init", "--dir", directory + "/caf" + Character.toString(0xfffd))
                        .exitCode())
                .isEqualTo(2);
        assertThat(directory).isEmptyDirectory();
    }

    @Test
    void outputThatCannotBeWrittenIsAFailure() throws IOException {
        StringWriter err = new StringWriter();
        try (PrintWriter full = new PrintWriter(new FileOutputStream("/dev/full"), true, StandardCharsets.UTF_8)) {
            Streams streams = new Streams(full, new PrintWriter(err), false, false);

            assertThat(CommandLineApp.run(new String[] {"secret"}, Ran.NO_STARTER, streams))
                    .isEqualTo(1);
        }
        assertThat(err.toString()).contains("cannot write to standard output");
    }
}
