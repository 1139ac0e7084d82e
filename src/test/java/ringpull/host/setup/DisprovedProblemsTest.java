package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.text.Problem;

/** What a Pod concludes from containerd's files and from its requests. */
class DisprovedProblemsTest {
    private static final String IMAGES = "[plugins.'io.containerd.cri.v1.images'";

    @TempDir
    Path directory;

    private Optional<Instant> lastRequest = Optional.empty();
    private final DisprovedProblems evidence =
            new DisprovedProblems(() -> lastRequest, KeptRegistration.DISPROVED_BY_REQUEST);

    private Path write(String text) throws IOException {
        return Files.writeString(directory.resolve("config.toml"), text);
    }

    private List<String> problems(Path file) {
        return evidence.apply(KeptRegistration.ofConfig(file, Setup.HOSTS_DIRECTORY, _ -> {}, evidence)).stream()
                .map(Problem::id)
                .toList();
    }

    @Test
    void onlyARequestThatIsNewerThanTheFilesDisprovesTheBypass() throws IOException {
        Path file = write("version = 3\n[plugins.'io.containerd.transfer.v1.local']\nmax_concurrent_unpacks = 2\n");
        Instant changed = Files.getLastModifiedTime(file).toInstant();
        assertThat(problems(file)).containsExactly("config-path", "concurrent-unpacks");

        lastRequest = Optional.of(changed.minusSeconds(1));
        assertThat(problems(file)).containsExactly("config-path", "concurrent-unpacks");

        lastRequest = Optional.of(changed.plusSeconds(1));
        assertThat(problems(file)).containsExactly("concurrent-unpacks");
    }

    @Test
    void aListInAFileOfVersion2IsSuspectUntilContainerdAsks() throws IOException {
        Path file = write("""
            version = 2
            [plugins.'io.containerd.grpc.v1.cri'.registry]
            config_path = '/etc/containerd/certs.d:/etc/docker/certs.d'
            """);
        assertThat(problems(file)).containsExactly("config-path-list");

        lastRequest = Optional.of(Instant.MAX);
        assertThat(problems(file)).isEmpty();
    }

    @Test
    void noRequestDisprovesAProblemThatAppearedLater() throws IOException {
        String table = "version = 3\n" + IMAGES + ".registry]\nconfig_path = ";
        lastRequest = Optional.of(Instant.MAX);
        assertThat(problems(write(table + "'/misread'"))).isEmpty();

        assertThat(problems(write(table + "'/misread' # edited"))).isEmpty();
        assertThat(problems(write(table + "'/broken'"))).containsExactly("config-path");
        assertThat(problems(write(table + "'/etc/containerd/certs.d'"))).isEmpty();
        assertThat(problems(write(table + "'/misread'"))).containsExactly("config-path");
    }

    @Test
    void aRegistryTableOfVersion2ReplacesThatOfVersion3() throws IOException {
        Path file = write("version = 2\n" + IMAGES + ".registry]\nconfig_path = '/etc/containerd/certs.d'\n"
                + "[plugins.'io.containerd.grpc.v1.cri'.registry.headers]\nX-Client = ['node']\n");

        assertThat(problems(file)).containsExactly("config-path");
    }

    @Test
    void theTableOfVersion3InAFileOfVersion2IsNoProblem() throws IOException {
        String table = "version = 2\n" + IMAGES + ".registry]\nconfig_path = ";

        assertThat(problems(write(table + "'/etc/containerd/certs.d'"))).isEmpty();
        assertThat(problems(write(table + "'/other'"))).containsExactly("config-path");
    }

    @Test
    void aSettingOfVersion2CountsOnlyIfContainerdMigratesIt() throws IOException {
        String table = "[plugins.'io.containerd.grpc.v1.cri'.containerd";
        String text = "version = 2\n" + table + "]\ndiscard_unpacked_layers = true\n";

        assertThat(EffectiveConfig.of(write(text), Optional.empty()).localPullSetting())
                .isEmpty();
        assertThat(EffectiveConfig.of(write(text + table + ".runtimes.runc]\n"), Optional.empty())
                        .localPullSetting())
                .contains("discard_unpacked_layers");
    }

    @Test
    void anImportThatRestoresTheTransferServiceNeedsOneHostsDirectory() throws IOException {
        Path file = write("version = 3\nimports = ['later.toml']\n" + IMAGES + "]\ndiscard_unpacked_layers = true\n"
                + IMAGES + ".registry]\nconfig_path = '/etc/containerd/certs.d:/etc/docker/certs.d'\n");
        ImageVerifier verifier =
                new ImageVerifier(directory, EffectiveConfig.of(file, Optional.empty()), PodVerifierTest.CLOSED);
        assertThat(problems(file)).isEmpty();
        assertThat(verifier.findings()).singleElement().asString().contains("config_path to one directory");

        Files.writeString(directory.resolve("later.toml"), IMAGES + "]\ndiscard_unpacked_layers = false\n");

        assertThat(EffectiveConfig.of(file, Optional.empty()).localPullSetting())
                .isEmpty();
        assertThat(problems(file)).containsExactly("config-path");
    }
}
