package ringpull.cli.join;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.config.Config;
import ringpull.core.config.ConfigException;
import ringpull.core.pki.RingSecret;

class NodeFilesTest {
    private static final Path STANDARD = Path.of(System.getProperty("ringpull.root", "."), "systemd", "ringpull.toml");
    private static final List<String> SEEDS = List.of("127.0.0.1", "10.1.0.2:7746");

    private final RingSecret secret = RingSecret.create();

    @TempDir
    Path directory;

    private Path toml;
    private Path secretFile;

    @BeforeEach
    void names() throws IOException {
        directory = directory.toRealPath();
        toml = directory.resolve("ringpull.toml");
        secretFile = directory.resolve("secret");
    }

    @Test
    void joiningWritesTheSecretAndBothKeys() throws IOException, ManualEditRequired {
        Files.copy(STANDARD, toml);
        Files.setPosixFilePermissions(toml, PosixFilePermissions.fromString("rw-r-----"));

        NodeFiles.Plan plan = join(secret);

        assertThat(plan.config().ring().seeds()).isEqualTo(SEEDS);
        assertThat(secretFile).content().endsWith("\n" + secret.text() + "\n");
        assertThat(RingSecret.read(secretFile)).hasSize(1);
        assertThat(Files.getPosixFilePermissions(toml)).isEqualTo(PosixFilePermissions.fromString("rw-r-----"));
        assertThat(Files.getPosixFilePermissions(secretFile)).isEqualTo(PosixFilePermissions.fromString("rw-------"));
        assertThat(directory.resolve("ringpull.toml.old")).hasSameTextualContentAs(STANDARD);
        assertThat(Files.readAllLines(toml))
                .containsSubsequence(Files.readAllLines(STANDARD))
                .containsSubsequence("[peer]", "secret_file = \"" + secretFile + "\"", "[ring]")
                .containsSubsequence("#seeds = []", "seeds = [\"127.0.0.1\", \"10.1.0.2:7746\"]", "[store]");
    }

    @Test
    void anErrorNamesAPathWithRegexCharactersUnchanged() throws IOException {
        Path file = Files.createDirectory(directory.resolve("a$9\\b")).resolve("ringpull.toml");

        assertThatThrownBy(() -> NodeFiles.read(file)
                        .joining(List.of("node-1:99999"), Optional.empty(), List.of(), List.of(secret)))
                .isInstanceOf(IOException.class)
                .hasMessageContaining(file + ":");
    }

    @Test
    void joiningAgainChangesNothing() throws IOException, ManualEditRequired {
        join(secret);

        assertThat(NodeFiles.read(toml)
                        .joining(SEEDS, Optional.empty(), List.of(), List.of(secret))
                        .changesNothing())
                .isTrue();
    }

    @Test
    void aJoinThatWasInterruptedIsFinished() throws IOException, ManualEditRequired {
        join(secret);
        Files.delete(toml);

        NodeFiles.Plan plan = NodeFiles.read(toml).joining(SEEDS, Optional.empty(), List.of(), List.of(secret));

        assertThat(plan.secret()).isEmpty();
        assertThat(plan.toml()).isPresent();
    }

    @Test
    void leavingUndoesJoining() throws IOException, ManualEditRequired {
        Files.copy(STANDARD, toml);
        join(secret);

        assertThat(leave()).containsExactly("deleted: " + secretFile);

        assertThat(toml).hasSameTextualContentAs(STANDARD);
        assertThat(NodeFiles.read(toml).leaving().changesNothing()).isTrue();
        assertThat(NodeFiles.read(toml).deleteSecret()).isEmpty();
    }

    @Test
    void leavingRemovesAnAddressOnlyIfJoiningAddedIt() throws IOException, ManualEditRequired {
        Files.copy(STANDARD, toml);
        for (String address : List.of("lo", "127.0.0.5")) {
            NodeFiles files = NodeFiles.read(toml);
            files.write(files.joining(SEEDS, Optional.of(address), List.of(), List.of(secret)));
            assertThat(NodeFiles.read(toml).config().peer().address()).contains(address);
        }
        assertThat(join(secret).changesNothing()).isTrue();
        leave();
        assertThat(toml).hasSameTextualContentAs(STANDARD);

        Files.writeString(toml, "[peer]\naddress = 'lo'\n");
        NodeFiles files = NodeFiles.read(toml);
        files.write(files.joining(SEEDS, Optional.of("127.0.0.5"), List.of(), List.of(secret)));
        leave();
        assertThat(NodeFiles.read(toml).config().peer().address()).contains("127.0.0.5");
    }

    @Test
    void rdmaTurnsEncryptionOffUntilTheNodeLeaves() throws IOException, ManualEditRequired {
        Files.writeString(toml, "[peer]\naddress = 'lo'\ndata = 'tls'\n");
        NodeFiles files = NodeFiles.read(toml);
        assertThatThrownBy(() -> files.joining(SEEDS, Optional.empty(), List.of("nothing0"), List.of(secret)))
                .hasMessageContaining("--rdma nothing0");
        List<String> rdma = List.of("nothing0", "127.0.0.0/8");

        files.write(files.joining(SEEDS, Optional.empty(), rdma, List.of(secret)));

        NodeFiles joined = NodeFiles.read(toml);
        assertThat(joined.config().peer().rdma().addresses()).isEqualTo(rdma);
        assertThat(joined.config().peer().data()).isEqualTo(Config.Data.PLAIN);
        assertThat(joined.joining(SEEDS, Optional.empty(), rdma, List.of(secret))
                        .changesNothing())
                .isTrue();
        assertThat(join(secret).changesNothing()).isTrue();
        leave();
        assertThat(toml).content().contains("address").doesNotContain("rdma", "plain");
    }

    @Test
    void rdmaDropInIsInstalledOnceAndAnEditedOneIsKept() throws IOException {
        Path file = toml.resolveSibling("ringpull.service.d/rdma.conf");

        assertThat(RdmaDropIn.install(file)).isTrue();
        assertThat(file).hasSameTextualContentAs(STANDARD.resolveSibling("ringpull-rdma.conf"));

        Files.writeString(file, "edited");
        assertThat(RdmaDropIn.install(file)).isFalse();
        assertThat(file).hasContent("edited");
    }

    @Test
    void anAddressThatThisHostLacksIsRefused() {
        assertThatThrownBy(
                        () -> NodeFiles.read(toml).joining(SEEDS, Optional.of("nothing0"), List.of(), List.of(secret)))
                .hasMessageContaining("nothing was changed")
                .hasMessageContaining("nothing0");
    }

    @Test
    void aSecretOfSomebodyElseStays() throws IOException, ManualEditRequired {
        Path theirs = directory.resolve("ring.secret");
        Files.writeString(theirs, "# ours\n" + secret.text());
        Files.setPosixFilePermissions(theirs, PosixFilePermissions.fromString("rw-------"));
        Files.writeString(
                toml, "peer.secret_file = \"" + theirs + "\"\n[ring]\nseeds = ['127.0.0.1', '10.1.0.2:7746']\n");

        assertThat(join(secret).changesNothing()).isTrue();
        assertThat(theirs).content().startsWith("# ours");
        assertThat(NodeFiles.read(toml).deleteSecret())
                .singleElement()
                .asString()
                .startsWith("kept: " + theirs);
        assertThat(theirs).exists();

        RingSecret next = RingSecret.create();
        join(next);
        assertThat(theirs).content().contains(next.text()).doesNotContain(secret.text());
        assertThat(directory.resolve("ring.secret.old")).content().contains(secret.text());
    }

    @Test
    void keepsFileThatNeedsManualEditAndPrintsTheLines() throws IOException {
        Files.writeString(toml, "ring = {cluster = 'x'}\n");

        assertThatThrownBy(() -> join(secret))
                .isInstanceOf(ManualEditRequired.class)
                .hasMessageContaining(toml.toString())
                .extracting(e -> ((ManualEditRequired) e).lines())
                .isEqualTo(List.of(
                        "[ring]",
                        "seeds = [\"127.0.0.1\", \"10.1.0.2:7746\"]",
                        "",
                        "[peer]",
                        "secret_file = \"" + secretFile + "\""));
        assertThat(toml).content().isEqualTo("ring = {cluster = 'x'}\n");
        assertThat(secretFile).doesNotExist();
    }

    @Test
    void keepsCertificatesAndExplainsHowToSwitchToSecret() throws IOException {
        String text = "[peer]\ncert = '/c.pem'\nkey = '/k.pem'\nca = '/ca.pem'\n";
        Files.writeString(toml, text);

        assertThatThrownBy(() -> join(secret))
                .hasMessageContaining("nothing was changed")
                .hasMessageContaining(toml + ": [peer] secret_file")
                .hasMessageContaining("remove cert and key");
        assertThat(toml).content().isEqualTo(text);
    }

    @Test
    void keysThatNeedTheSecretKeepANodeFromLeaving() throws IOException, ManualEditRequired {
        Files.writeString(toml, "[peer]\n");
        join(secret);
        Files.writeString(toml, Files.readString(toml).replace("[peer]", "[peer]\ndata = 'plain'"));

        assertThatThrownBy(this::leave).hasMessageContaining("[peer] data");

        assertThat(secretFile).exists();
    }

    @Test
    void aConfigurationThatTheDaemonRefusesIsNotTouched() throws IOException {
        Files.writeString(toml, "[rign]\n");

        assertThatThrownBy(() -> join(secret))
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining("rign");
    }

    private NodeFiles.Plan join(RingSecret given) throws IOException, ManualEditRequired {
        NodeFiles files = NodeFiles.read(toml);
        NodeFiles.Plan plan = files.joining(SEEDS, Optional.empty(), List.of(), List.of(given));
        files.write(plan);
        return plan;
    }

    private List<String> leave() throws IOException, ManualEditRequired {
        NodeFiles files = NodeFiles.read(toml);
        files.write(files.leaving());
        return files.deleteSecret();
    }
}
