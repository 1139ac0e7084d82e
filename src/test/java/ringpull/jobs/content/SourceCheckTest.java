package ringpull.jobs.content;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Repository;
import ringpull.host.containerd.ContainerdBlob;
import ringpull.origin.memory.MemoryOrigin;
import ringpull.store.TestBlob;

/** Who may read what containerd holds: its labels are only the list of registries to ask. */
class SourceCheckTest {
    private static final Repository APP = new Repository("own.test:5000", "team/app");

    @TempDir
    Path directory;

    private final MemoryOrigin registries = new MemoryOrigin();
    private long nanos;
    private final SourceCheck check =
            new SourceCheck(registries, () -> List.of("own.test:5000"), () -> List.of("site.test:8443"), () -> nanos);
    private final TestBlob blob = TestBlob.of(1, 300_000);
    private Path file = Path.of("");

    @BeforeEach
    void write() throws IOException {
        file = Files.write(directory.resolve("blob"), blob.bytes());
    }

    private ContainerdBlob held(String... sources) {
        return new ContainerdBlob(blob.digest(), blob.size(), false, List.of(sources), List.of());
    }

    private void give(Repository repository, byte[] bytes) {
        registries.put(repository, ContentKind.BLOB, blob.digest(), "", bytes);
    }

    @Test
    void aRegistryOfTheConfigurationIsFoundByItsHostAlone() throws Exception {
        give(APP, blob.bytes());

        assertThat(check.verified(held("own.test/team/app", "own.test/team/gone"), file))
                .containsExactly("own.test:5000/team/app");
    }

    @Test
    void aPortInCertsDIsTriedAsWellAsTheHostAlone() throws Exception {
        give(new Repository("site.test:8443", "one"), blob.bytes());
        give(new Repository("site.test", "two"), blob.bytes());

        assertThat(check.verified(held("site.test/one"), file)).containsExactly("site.test:8443/one");
        assertThat(check.verified(held("site.test/two"), file)).containsExactly("site.test/two");
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 4096, 65_536, 65_537})
    void blobsOfAnySizeAreKnown(int size) throws Exception {
        TestBlob other = TestBlob.of(2, size);
        Files.write(file, other.bytes());
        registries.put(APP, ContentKind.BLOB, "", other.bytes());

        assertThat(check.verified(
                        new ContainerdBlob(other.digest(), size, false, List.of("own.test/team/app"), List.of()), file))
                .hasSize(1);
    }

    /** Anybody can publish a manifest that names the layer; containerd then names his registry, too. */
    @Test
    void everyRegistryThatIsNamedMustGiveIt() throws Exception {
        give(new Repository("thief.test", "x/y"), blob.bytes());
        ContainerdBlob both = held("own.test/team/app", "thief.test/x/y");

        assertThat(check.verified(both, file)).isEmpty();

        assertThat(check.isOpen(both)).as("it would say the same").isFalse();
        assertThat(check.isOpen(held("thief.test/x/y"))).as("other labels").isTrue();
        nanos += Duration.ofHours(25).toNanos();
        assertThat(check.isOpen(both)).as("a day later").isTrue();
    }

    @Test
    void aRegistryThatOnlyClaimsToHaveItIsNotBelieved() throws Exception {
        give(new Repository("thief.test", "x/y"), new byte[blob.size()]);

        assertThat(check.verified(held("thief.test/x/y"), file)).isEmpty();
    }

    @Test
    void aManifestIsAskedForByItsDigest() throws Exception {
        give(APP, blob.bytes());
        ContainerdBlob manifest =
                new ContainerdBlob(blob.digest(), blob.size(), true, List.of("own.test/team/app"), List.of());
        assertThat(check.verified(manifest, file)).isEmpty();

        registries.put(APP, ContentKind.MANIFEST, blob.digest(), "application/x", blob.bytes());

        assertThat(check.verified(manifest, file)).isEqualTo(Set.of(APP.toString()));
    }

    @Test
    void withoutALabelNobodyIsAskedAndARegistryThatIsSilentIsAskedAgainSoon() throws Exception {
        assertThat(check.isOpen(held())).isFalse();
        registries.reachable(false);
        ContainerdBlob known = held("own.test/team/app");
        assertThat(check.verified(known, file)).isEmpty();
        assertThat(check.isOpen(known)).isFalse();

        nanos += Duration.ofMinutes(11).toNanos();

        assertThat(check.isOpen(known)).isTrue();
    }

    @Test
    void labelsThatNameNothingOpenNothing() throws Exception {
        give(APP, blob.bytes());

        assertThat(check.verified(held("own.test/team/app", "own.example/"), file))
                .isEmpty();
        assertThat(check.verified(held("own.test/TEAM/../app"), file)).isEmpty();
    }
}
