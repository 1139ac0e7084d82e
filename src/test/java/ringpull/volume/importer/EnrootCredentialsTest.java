package ringpull.volume.importer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class EnrootCredentialsTest {
    @TempDir
    private Path directory;

    @ParameterizedTest
    @CsvSource(textBlock = """
        r.test#a,            $oauthtoken:first
        r.test:5000#a,       $oauthtoken:first
        ada@r.test#a,        ada:a$b
        eve@r.test#a,        ''
        eve:typed@r.test#a,  eve:typed
        quoted.test#a,       ada:two "words"
        lines.test#a,        ada:below
        command.test#a,      ada:ONE
        variable.test#a,     ada:default
        failing.test#a,      ''
        ubuntu,              hub:old
        other.test#a,        ''
        """)
    void findsTheLoginAndRunsOnlyItsCommand(String typed, String login) throws IOException, InterruptedException {
        Path file =
                Files.writeString(directory.resolve(".credentials"), """
                    # machine r.test login old password old
                    machine unused.test login ada password $(touch DIRECTORY/ran)
                    machine r.test login $oauthtoken password first # a comment
                      machine r.test login ada password a$b
                    machine quoted.test login ada password "two \\"words\\""
                    machine lines.test
                      login ada
                      password below
                    machine command.test login ada password $(echo one | tr a-z A-Z)
                    machine variable.test login ada password ${NO_SUCH_VARIABLE:-default}
                    machine failing.test login ada password $(false)
                    machine auth.docker.io login hub password old
                    """.replace("DIRECTORY", directory.toString()));
        EnrootName name = EnrootName.parse(typed);

        String auth = new ObjectMapper()
                .readTree(new EnrootCredentials(file).dockerConfig(name))
                .at("/auths/" + name.image().repository().registry() + "/auth")
                .asText();

        assertThat(new String(Base64.getDecoder().decode(auth), UTF_8)).isEqualTo(login);
        assertThat(directory.resolve("ran")).doesNotExist();
    }
}
