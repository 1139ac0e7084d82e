package ringpull.core.text;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SafeTextTest {
    @Test
    void escapesControlsAndKeepsLetters() {
        String text = "a\n\r\t" + Character.toString(0x1b) + Character.toString(0x9b) + Character.toString(0x202e)
                + Character.toString(0x2028) + Character.toString(0xe0041) + "说明é😀";

        assertThat(SafeText.line(text)).isEqualTo("a\\n\\r\\t\\u001b\\u009b\\u202e\\u2028\\udb40\\udc41说明é😀");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
        https://me:secret@host/a: failed              | https://***@host/a: failed
        https://secret@host:443/a                     | https://***@host:443/a
        https://me@corp.example:secret@host/a         | https://***@host/a
        https://me:se@cr/et@host/a                    | https://***@host/a
        https://me:se/c#r?et@host/a                   | https://***@host/a
        https://me:12/secret@host/a                   | https://***@host/a
        'https://me:my secret@host/a' is no name      | 'https://***@host/a' is no name
        https://me:secret@host/a@sha256:00            | https://***@host/a@sha256:00
        me:secret@host/a:1@4bc453b53cb3               | ***@host/a:1@4bc453b53cb3
        me:secret@4bc453b53cb3                        | ***@4bc453b53cb3
        me:secret@4bc453b53cb3/a                      | ***@4bc453b53cb3/a
        "me:secret@host/a" is no name                 | "***@host/a" is no name
        hf://hf_secret@org/model                      | hf://***@org/model
        hf://me:secret@org/model                      | hf://***@org/model
        ring://me:secret@host/a                       | ring://***@host/a
        ring://me:secret@4bc453b53cb3.example/a       | ring://***@4bc453b53cb3.example/a
        ring://me:secret@4bc453b53cb3:330/a           | ring://***@4bc453b53cb3:330/a
        https://me:secret@sha256:4bc453b53cb3@host/a  | https://***@host/a
        az://me@a.blob.example:secret@host            | az://***@host
        oci://me:secret@a@sha256:4bc453b53cb3         | oci://***@a@sha256:4bc453b53cb3
        https://me:secret@sha1:5000/a                 | https://***@sha1:5000/a
        az://me:secret@a.blob.core.windows.net        | az://***@a.blob.core.windows.net
        https://secret@a.blob.core.windows.net        | https://***@a.blob.core.windows.net
        https:/me:secret@host                         | ***@host
        https://host/a?X-Amz-Signature=se$1&ns=b: 403 | https://host/a?X-Amz-Signature=***&ns=b: 403
        https://host/a b?sv=1&amp;sig=secret%3D.      | https://host/a b?sv=***&amp;sig=***.
        host/a#access_token=secret                    | host/a#access_token=***
        https://host/a?secret                         | https://host/a?***
        https://host/a?secret==                       | https://host/a?***
        """)
    void redactsCredentials(String text, String expected) {
        assertThat(SafeText.line(text)).isEqualTo(expected);
        assertThat(SafeText.line(expected)).isEqualTo(expected);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "registry:5000/team/image:1@sha256:4bc453b53cb3",
                "registry:5000/team/image:1@4bc453b53cb3 is not complete",
                "https://registry:5000/team/image@sha256:4bc453b53cb3",
                "http://127.0.0.1:5000: refused hf://org/model@main",
                "https://host:port/a: write it as image@digest",
                "http://[::1]:5000/pkg@1.0/file",
                "hf://org/model@refs/pr/1/a:b.json",
                "ring://policy@sha256:4bc453b53cb3 is not pinned",
                "ring://policy:best@4bc453b53cb3 is not pinned",
                "docker://alpine@sha256:4bc453b53cb3",
                "oci://alpine:3.20@sha256:4bc453b53cb3",
                "azure://models@team.blob.core.windows.net/a",
                "abfss://models@team.dfs.core.windows.net/a",
                "hf://gpt2@main is 4572e31a967c",
                "[registry/]path[:tag][@digest]",
                "scp ca.pem root@gpu-1:/etc/ringpull/",
                "http://127.0.0.1:330/v2/?ns=docker.io",
                "is it the right file? Set a=b"
            })
    void keepsOrdinaryText(String text) {
        assertThat(SafeText.line(text)).isEqualTo(text);
    }

    @ParameterizedTest
    @ValueSource(strings = {"@", "a:", "://a:b", "://a:b@", "?a", "http://", "&a=", "."})
    void handlesLongRepetitions(String piece) {
        assertThat(SafeText.line("?" + piece.repeat(10_000))).isNotEmpty();
    }

    @Test
    void theLogEscapesMessagesAndStackTraces() {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        PrintStream log = new LogStream(new PrintStream(bytes, true, StandardCharsets.UTF_8));
        String hostile = "说明\nFORGED https://me:secret@host/a?sig=secret";

        log.println("WARN " + hostile);
        new IllegalStateException(hostile, new IOException(hostile)).printStackTrace(log);

        assertThat(bytes.toString(StandardCharsets.UTF_8))
                .startsWith("WARN 说明\\nFORGED https://***@host/a?sig=***\n")
                .contains("\n\tat ringpull.core.text.SafeTextTest", "\nCaused by: java.io.IOException: 说明\\nFORGED")
                .doesNotContain("\nFORGED", "secret");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        https://me:se#cret@host/a?b=c      | https://***@host/a
        https://me@corp:s/e?cret@host/a    | https://***@host/a
        https://host:443?to=me@corp        | https://host:443
        https://[::1]/a:b?to=me@corp       | https://[::1]/a:b
        https://me:secret@host/a#me@corp   | https://me:secret@host/a
        """)
    void removingTheQueryDoesNotCutAPassword(String url, String expected) {
        assertThat(SafeText.withoutQuery(url)).isEqualTo(expected);
    }
}
