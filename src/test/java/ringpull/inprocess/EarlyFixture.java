package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Uninterruptibles;
import com.sun.net.httpserver.Filter;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import ringpull.core.blob.Digest;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;

/** A model with two shards. The hub sends the last one only when the test allows it. */
abstract class EarlyFixture extends CsiFixture {
    static final String LAST_FILE = "last.safetensors";
    static final byte[] LAST = OriginContract.random(LocalRing.MIB + 5);
    static final String SNAPSHOT = "models--team--Model-7B/snapshots/" + ModelHub.COMMIT;
    static final String NEWER = "f".repeat(40);

    final CountDownLatch released = new CountDownLatch(1);

    @BeforeEach
    void holdTheLastShard() {
        hub.with(LAST_FILE, LAST).with("empty", new byte[0]);
        hub.filter(Filter.beforeHandler("hold", exchange -> {
            if (exchange.getRequestMethod().equals("GET")
                    && exchange.getRequestURI().getPath().equals("/" + ModelHub.COMMIT + "/" + LAST_FILE)) {
                Uninterruptibles.awaitUninterruptibly(released);
            }
        }));
    }

    @AfterEach
    void releaseTheLastShard() {
        released.countDown();
    }

    static void awaitFirstShard(LocalNode node) throws InterruptedException {
        Await.until("the first shard", () -> Files.exists(node.storedFile(Digest.of(WEIGHTS))));
    }

    static void awaitStatus(LocalNode node, String text) throws InterruptedException {
        Await.until(text, () -> node.run("status").out().contains(text));
    }

    static String file(String endpoint, String revision, String name) {
        return endpoint + "/" + ModelHub.MODEL + "/resolve/" + revision + "/" + name;
    }

    /** The result is the response's status, and whether the file could be opened when it arrived. */
    Future<String> head(LocalNode node, String endpoint, Path cache, String name, String... headers) {
        return ring.inBackground(() -> {
            HttpResponse<byte[]> response = node.send("HEAD", file(endpoint, "main", name), headers);
            return response.statusCode() + " "
                    + Files.exists(cache.resolve(SNAPSHOT).resolve(name));
        });
    }

    static void assertComplete(Path folder) throws IOException {
        assertThat(folder.resolve(LAST_FILE)).hasBinaryContent(LAST);
        assertThat(folder.resolve(WEIGHTS_FILE)).hasBinaryContent(WEIGHTS);
        assertThat(folder.resolve("config.json")).hasBinaryContent(CONFIG);
        assertThat(folder.resolve("empty")).isEmptyFile();
    }
}
