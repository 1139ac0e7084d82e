package ringpull.volume.list;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.core.blob.Digest;
import ringpull.core.manifest.AddedLists;
import ringpull.core.manifest.MalformedManifest;
import ringpull.core.manifest.ManifestJson;
import ringpull.host.os.FileStatus;
import ringpull.host.os.Inode;

class FolderManifestTest {
    private static final Inode EMPTY = new Inode(0, new FileStatus(0, 0, 0644, 0, Instant.EPOCH, Instant.EPOCH, false));

    private final Map<Digest, byte[]> blobs = new HashMap<>();

    private Digest list(int files, String prefix) throws IOException {
        FolderManifest manifest = new FolderManifest(false, false);
        for (int i = 0; i < files; i++) {
            manifest.add(new FolderFiles.File(Path.of(""), prefix + (10_000 + i), EMPTY), Digest.of(new byte[0]));
        }
        return manifest.store(blob -> {
            blobs.put(Digest.of(blob), blob);
            return Digest.of(blob);
        });
    }

    private ManifestJson.Parsed parse(Digest digest) throws MalformedManifest {
        return ManifestJson.parse(digest, ByteBuffer.wrap(Objects.requireNonNull(blobs.get(digest))), "");
    }

    @Test
    void theLongestSingleListHasTheDigestThatRelease030GaveIt() throws Exception {
        assertThat(list(8_192, "é\"😀"))
                .hasToString("sha256:5f48d45a6c491fb8d305faa4f92107edf18646809f259dd41b51b84a26834124");
    }

    @ParameterizedTest
    @CsvSource({"8193, 1", "2000, 3000"})
    void aLongerListHasPagesThatNoEarlierReleaseCanRead(int files, int nameChars) throws Exception {
        ManifestJson.Parsed.Index index = (ManifestJson.Parsed.Index) parse(list(files, "a".repeat(nameChars)));

        assertThat(index.isPaged()).isTrue();
        assertThat(index.manifests()).hasSize(2);
        int listed = 0;
        for (ManifestJson.Child page : index.manifests()) {
            listed += ((ManifestJson.Parsed.Artifact) parse(page.digest()))
                    .blobs()
                    .size();
            assertThat(new ObjectMapper().readTree(blobs.get(page.digest())).fieldNames())
                    .toIterable()
                    .doesNotContain("manifests", "config", "layers", "blobs");
        }
        assertThat(listed).isEqualTo(files);
        assertThat(blobs.values()).allMatch(AddedLists::isList);
    }

    @Test
    void tooManyPagesAreRefusedBeforeOneIsStored() {
        assertThatThrownBy(() -> list(ManifestJson.PAGES_MAX * ManifestJson.LAYERS_MAX + 1, ""))
                .hasMessageContaining("limit of 32 pages");
        assertThat(blobs).isEmpty();
    }
}
