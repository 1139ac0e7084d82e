package ringpull.host.containerd;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.Digest;
import ringpull.origin.OriginContract;
import ringpull.origin.http.HostileServer;

class IngestTest {
    private static final String DIGEST = "sha256:" + "ab".repeat(32);

    private static Optional<Digest> digest(String ref) {
        return new ContentClient.Ingest("k8s.io", ref, 1, 2).digest();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"layer-", "config-", "manifest-", "index-", "unknown-", "layer-weights@", "unknown-a/b:c d@"})
    void aPullNamesItAfterTheBlob(String beginning) {
        assertThat(digest(beginning + DIGEST)).contains(Digest.parse(DIGEST));
    }

    @Test
    void aConversionOfTheBlobHasOtherBytes() {
        assertThat(digest("convert-uncompress-from-" + DIGEST)).isEmpty();
        assertThat(digest("layer-" + DIGEST + "-decrypted")).isEmpty();
    }

    /** As it happens when the daemon can prove no more bytes for the moment, or is stopped. */
    @Test
    void anIngestIsNotComparedWhereTheDaemonsAnswerBreaksOffAndTheNextOneIs(@TempDir Path root) throws Exception {
        byte[] layer = OriginContract.random(1000);
        byte[] other = OriginContract.random(2000);
        try (ListedIngests containerd = new ListedIngests(root);
                HostileServer daemon = HostileServer.plain((request, out) -> {
                    if (request.target().endsWith(Digest.of(other).toString())) {
                        HostileServer.send(out, 206, Arrays.copyOf(other, 700));
                    } else {
                        HostileServer.head(out, 206, "Content-Length: 700", "");
                        out.write(layer, 0, 300);
                    }
                });
                ContentClient client = ContentClient.open(containerd.socket())) {
            containerd.add(Digest.of(layer), Arrays.copyOf(layer, 700), layer.length);
            containerd.add(Digest.of(other), Arrays.copyOf(other, 700), other.length);

            List<IngestRepair.Result> results = new IngestRepair(client, root, daemon.url()).run(false);

            assertThat(results)
                    .extracting(IngestRepair.Result::finding)
                    .containsExactly(IngestRepair.Finding.NOT_COMPARED, IngestRepair.Finding.SOUND);
            assertThat(results.getFirst().detail())
                    .contains(daemon.url().toString(), "was interrupted", "run this again")
                    .doesNotContain("closed");
        }
    }
}
