package ringpull.host.setup;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.invoke.MethodHandle;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.function.Function;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.config.Config;
import ringpull.core.config.TestConfig;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.e2e.NeedsRoot;

/** Which registries an unprivileged daemon declines, because only root may read their settings. */
@NeedsRoot
class ClosedDirectoriesTest {
    private static final int DAEMON = 60_001;
    private static final List<String> REGISTRIES = List.of("own.test", "docker.test", "linked.test", "other.test");

    @TempDir
    Path temp;

    @BeforeEach
    void create() throws IOException {
        Files.setAttribute(temp, "unix:mode", 0755);
        for (String name : List.of("containerd/own.test", "containerd/_default", "secrets/linked")) {
            Files.writeString(Files.createDirectories(temp.resolve(name)).resolve("hosts.toml"), "");
        }
        Files.createDirectories(temp.resolve("docker/certs.d/docker.test"));
        Files.createSymbolicLink(temp.resolve("containerd/linked.test"), temp.resolve("secrets/linked"));
    }

    /** The user of file accesses belongs to the thread. */
    @SuppressWarnings("restricted")
    private <T> T asDaemon(String settings, Function<ClosedDirectories, T> call) throws Throwable {
        Config config = TestConfig.of(
                "mirror.certs_dirs = ['" + temp + "/containerd', '" + temp + "/docker/certs.d']", settings);
        InstantSource clock = InstantSource.system();
        ClosedDirectories closed =
                new ClosedDirectories(new CertsDirectories(config.mirror(), clock), () -> Precedence.of(config), clock);
        var _ = closed.declines("own.test:1"); // loads the classes, which that user may be unable to read
        var _ = new Problem(ProblemType.SITE_RULE, "");
        Linker linker = Linker.nativeLinker();
        MethodHandle setfsuid = linker.downcallHandle(
                linker.defaultLookup().findOrThrow("setfsuid"), FunctionDescriptor.of(JAVA_INT, JAVA_INT));
        int before = (int) setfsuid.invokeExact(DAEMON);
        try {
            return call.apply(closed);
        } finally {
            var _ = (int) setfsuid.invokeExact(before);
        }
    }

    private List<String> declined(String settings) throws Throwable {
        return asDaemon(
                settings, closed -> REGISTRIES.stream().filter(closed::declines).toList());
    }

    @ParameterizedTest
    @CsvSource({
        "containerd/own.test, own.test, containerd/own.test",
        "containerd/own.test/hosts.toml, own.test, containerd/own.test",
        "containerd/_default, docker.test other.test, containerd/_default",
        "containerd, own.test docker.test linked.test other.test, containerd",
        "secrets, linked.test, containerd/linked.test",
        "docker/certs.d/docker.test, docker.test, docker/certs.d/docker.test",
        "docker/certs.d, '', ''",
        "docker, '', ''"
    })
    void theRegistriesOfAClosedPathAreDeclinedAndReported(String path, String registries, String reported)
            throws Throwable {
        Files.setAttribute(temp.resolve(path), "unix:mode", 0700);

        assertThat(String.join(" ", declined(""))).isEqualTo(registries);
        assertThat(asDaemon("", ClosedDirectories::problems))
                .map(Problem::subject)
                .isEqualTo(reported.isEmpty() ? List.of() : List.of(temp + "/" + reported));
    }

    @ParameterizedTest
    @ValueSource(strings = {"docker", "docker/certs.d"})
    void aClosedFolderOfDockerDeclinesOnlyDockerAndIsReportedThen(String path) throws Throwable {
        assertThat(this.<Boolean>asDaemon("", closed -> closed.declinesDocker("other.test")))
                .isFalse();
        Files.setAttribute(temp.resolve(path), "unix:mode", 0700);

        List<Problem> problems =
                asDaemon("", closed -> closed.declinesDocker("other.test") ? closed.problems() : List.of());

        assertThat(problems).map(Problem::subject).containsExactly(temp + "/" + path);
    }

    @Test
    void aClosedFolderAboveContainerdsDirectoryDeclinesAllRegistries() throws Throwable {
        Files.setAttribute(temp, "unix:mode", 0700);

        assertThat(declined("")).isEqualTo(REGISTRIES);
        assertThat(asDaemon("", ClosedDirectories::problems))
                .map(Problem::subject)
                .containsExactly(temp.toString());
    }

    @Test
    void aRegistryWithEndpointsOfItsOwnNeedsNoDirectory() throws Throwable {
        Files.setAttribute(temp.resolve("containerd/own.test"), "unix:mode", 0700);

        assertThat(declined("[[registry]]\nname = 'own.test'\nendpoints = ['https://cache.test']"))
                .isEmpty();
    }

    @Test
    void aSetupKeepsTheMirrorOutOfADirectoryThatTheDaemonCannotEnter() throws IOException {
        Path directory = temp.resolve("containerd/own.test");
        assertThat(SiteRules.NONE.obstacle(directory, "own.test")).isEmpty();

        Files.setAttribute(directory, "unix:mode", 0700);

        assertThat(SiteRules.NONE.obstacle(directory, "own.test").orElseThrow()).contains("cannot enter");
    }
}
