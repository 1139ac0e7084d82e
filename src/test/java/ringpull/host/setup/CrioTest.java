package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.text.Problem;

/** What a host's daemon and a Pod report about the files of CRI-O and podman. */
class CrioTest {
    private static final URI MIRROR = URI.create("http://127.0.0.1:330");
    private static final String OWN = "etc/containers/registries.conf.d/ringpull.conf";
    private static final String SOCKET = "run/crio/crio.sock";

    @TempDir
    private Path root;

    private Path write(String name, String text) throws IOException {
        Path file = root.resolve(name);
        Files.createDirectories(file.resolveSibling(""));
        return Files.writeString(file, text);
    }

    private void setUp(String... registries) throws SetupFailed {
        var _ = new PodmanSetup(new Crio(root).registries(), List.of(registries), MIRROR, false).apply();
    }

    private List<String> onHost() {
        return ids(new Bypass(
                        MIRROR,
                        _ -> false,
                        root,
                        root.resolve("config.toml"),
                        root.resolve("certs.d"),
                        Optional.empty())
                .all().stream()
                        .filter(problem -> problem.text().contains("CRI-O"))
                        .toList());
    }

    private static List<String> ids(List<Problem> problems) {
        return problems.stream().map(Problem::id).toList();
    }

    @Test
    void aHostReportsCrioUntilItIsSetUpAndReloaded() throws IOException, SetupFailed {
        assertThat(onHost()).isEmpty();
        Files.setLastModifiedTime(write(SOCKET, ""), FileTime.from(Instant.EPOCH));
        assertThat(onHost()).containsExactly("crio-not-set-up");

        setUp("quay.io");
        assertThat(onHost()).containsExactly("crio-not-reloaded");

        new Crio(root).noteReload();
        assertThat(onHost()).isEmpty();
    }

    @Test
    void aLaterStartOrTheLastSettingOfAutoReloadCountsAsAReload() throws IOException, SetupFailed {
        setUp("quay.io");
        Path socket = write(SOCKET, "");
        assertThat(onHost()).isEmpty();

        Files.setLastModifiedTime(socket, FileTime.from(Instant.EPOCH));
        write("etc/crio/crio.conf", "[crio.image]\nauto_reload_registries = true\n");
        assertThat(onHost()).isEmpty();
        write("etc/crio/crio.conf.d/99-off", "[crio.image]\nauto_reload_registries = false\n");
        assertThat(onHost()).containsExactly("crio-not-reloaded");
    }

    @Test
    void aHostReportsARuleThatCameAfterTheSetup() throws IOException, SetupFailed {
        setUp("quay.io", "docker.io");
        write("etc/containers/registries.conf", "[[registry]]\nlocation = 'quay.io'\nblocked = true\n");
        assertThat(onHost()).containsExactly("rule-overridden");
        setUp();
        assertThat(onHost()).isEmpty();

        write("etc/containers/registries.d/a.yaml", "docker:\n  docker.io:\n    use-sigstore-attachments: true\n");
        assertThat(onHost()).containsExactly("rule-overridden");
        setUp();
        assertThat(onHost()).isEmpty();
    }

    @Test
    void aPodWritesItsOwnListAndDoubtsTheReloadUntilCrioAsks() throws IOException, SetupFailed {
        setUp("earlier.example");
        CrioRegistration pod = new CrioRegistration(new Crio(root), List.of("quay.io"));

        List<Problem> problems = pod.begin(MIRROR, _ -> {});

        Instant written = Files.getLastModifiedTime(root.resolve(OWN)).toInstant();
        assertThat(root.resolve(OWN)).content().contains("Pod", "330/quay.io").doesNotContain("earlier.example");
        assertThat(ids(pod.remaining(problems, MIRROR, Optional.of(written.minusSeconds(1)))))
                .containsExactly("crio-not-reloaded");
        assertThat(pod.remaining(problems, MIRROR, Optional.of(written.plusSeconds(1))))
                .isEmpty();

        write("etc/crio/crio.conf.d/10-reload.conf", "[crio.image]\nauto_reload_registries = true\n");
        assertThat(pod.begin(MIRROR, _ -> {})).isEmpty();
        pod.end(MIRROR);
        assertThat(root.resolve(OWN)).doesNotExist();
    }
}
