package ringpull.api.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.BesideOthers;
import ringpull.core.blob.Reason;
import ringpull.e2e.NeedsPrograms;

/** Which credential helper is asked, and what becomes of its output. */
@NeedsPrograms("install")
@BesideOthers
class RegistryLoginsTest {
    private static final String STORE = "{'credsStore': 'test'}";

    private final List<String> warnings = new ArrayList<>();

    @TempDir
    private Path home;

    private RegistryLogins logins(String config, String script) throws Exception {
        return new RegistryLogins(TestLogin.environment(home, config, script), warnings::add);
    }

    @Test
    void theVariableComesBeforeTheFilesForItsOwnRegistries() throws Exception {
        Map<String, String> environment = new HashMap<>(
                TestLogin.environment(home, "{'auths': {'r.test': {'auth': 'file'}, 's.test': {'auth': 'file'}}}", ""));
        environment.put("DOCKER_AUTH_CONFIG", "{\"auths\": {\"r.test\": {\"auth\": \"variable\"}}}");
        RegistryLogins logins = new RegistryLogins(environment, warnings::add);

        assertThat(logins.of("r.test")).contains("variable").doesNotContain("file");
        assertThat(logins.of("s.test")).contains("file");

        environment.put(
                "DOCKER_AUTH_CONFIG",
                "{'auths': {'r.test': {'auth': 'variable'}, 't.test': {'username': 'variable'}}}".replace('\'', '"'));
        RegistryLogins ignoredByDocker = new RegistryLogins(environment, warnings::add);
        assertThat(ignoredByDocker.of("r.test")).contains("file");
        assertThat(ignoredByDocker.of("t.test")).contains("variable");

        environment.put("DOCKER_AUTH_CONFIG", "secret");
        assertThat(new RegistryLogins(environment, warnings::add).of("r.test")).contains("file");
        assertThat(warnings).containsExactly("DOCKER_AUTH_CONFIG is not JSON");
    }

    /** Returns the logins that a registry gets which refuses them all. */
    private static List<String> sent(RegistryLogins logins, String image, Reason reason) {
        List<String> sent = new ArrayList<>();
        assertThatThrownBy(() -> logins.resolve(image, (login, _) -> {
                    sent.add(login.replace('"', '\''));
                    throw new CommandFailed(ExitCode.FAILED, reason.toString(), "refused");
                }))
                .hasMessage("refused");
        return sent;
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
        {'credsStore': 'test', 'auths': {'r.test:5000': {}}}     | r.test:5000/a | r.test:5000
        {'credsStore': 'no', 'credHelpers': {'r.test': 'test'}}  | r.test/a      | r.test
        {'credsStore': 'test', 'credHelpers': {'s.test': 'no'}}  | r.test/a@0123456789ab | r.test
        {'credsStore': 'test'}                                   | debian        | https://index.docker.io/v1/
        {'credHelpers': {'https://index.docker.io/v1/': 'test'}} | debian        | https://index.docker.io/v1/
        {'credHelpers': {'docker.io': 'test'}}                   | debian        | docker.io
        """)
    void aHelperGetsTheKeyThatDockerOrPodmanUses(String config, String image, String key) throws Exception {
        RegistryLogins logins = logins(config, "printf '{\"username\": \"u\", \"secret\": \"%s\"}' \"$(cat)\"");

        assertThat(sent(logins, image, Reason.DENIED))
                .hasSize(2)
                .last()
                .asString()
                .contains("{'username':'u','password':'" + key + "'}");
    }

    @Test
    void aRefusedTokenIsRenewedButNotSentTwice() throws Exception {
        RegistryLogins logins =
                logins(STORE, "printf '{\"Username\": \"<token>\", \"Secret\": \"%s\"}' $(cat ~/token)");
        Files.writeString(home.resolve("token"), "old");
        String old = "{'auths':{'r.test':{'identitytoken':'old'}}}";

        assertThat(sent(logins, "r.test/a", Reason.NOT_FOUND)).containsExactly("", old);
        assertThat(sent(logins, "r.test/b", Reason.DENIED)).containsExactly(old);
        Files.writeString(home.resolve("token"), "new");
        assertThat(sent(logins, "r.test/c", Reason.DENIED)).containsExactly(old, old.replace("old", "new"));
    }

    @Test
    void noHelperRunsWhereALoginCannotHelp() throws Exception {
        RegistryLogins logins = logins("{'credsStore': 'test', 'credHelpers': {'s.test': ''}}", "exit 1");

        assertThat(sent(logins, "r.test/a", Reason.UNREACHABLE)).containsExactly("");
        assertThat(sent(logins, "hf://a/b", Reason.DENIED)).containsExactly("");
        assertThat(sent(logins, "s.test/a", Reason.DENIED)).containsExactly("");
        assertThat(warnings).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
        test    | echo credentials not found in native keychain; exit 1 | has none for r.test
        test    | echo '{"Secret": "hunter2"}'; echo late >&2; exit 3   | exit code 3: late
        test    | echo hunter2                                          | not JSON
        test    | yes hunter2                                           | exceeds 20 KiB
        absent  | true                                                  | not on the PATH
        ../test | true                                                  | not the name of a program
        """)
    void aFailedHelperIsNamedOnceWithoutItsSecret(String name, String script, String why) throws Exception {
        RegistryLogins logins = logins(STORE.replace("test", name), script);

        assertThat(sent(logins, "r.test/a", Reason.DENIED)).containsExactly("");
        assertThat(sent(logins, "r.test/b", Reason.DENIED)).containsExactly("");
        assertThat(warnings)
                .singleElement()
                .asString()
                .contains("docker-credential-" + name, why)
                .doesNotContain("hunter2");
    }

    @Test
    void aHelperThatHangsTimesOut() throws Exception {
        Map<String, String> environment = TestLogin.environment(home, STORE, "exec sleep 600");

        assertThatThrownBy(() -> new CredentialHelper("test", "r.test").get(environment, Duration.ofMillis(100)))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("no answer within");
    }
}
