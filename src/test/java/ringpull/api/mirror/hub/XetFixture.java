package ringpull.api.mirror.hub;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import ringpull.api.mirror.Content;
import ringpull.api.mirror.ScriptedFetch;
import ringpull.api.mirror.TestMirror;
import ringpull.catalog.hub.Hub;
import ringpull.core.blob.Digest;
import ringpull.fetch.Delivery;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubReply;

/** A mirror whose hub has one large file of three xorbs. */
abstract class XetFixture {
    static final String COMMIT = "0123456789abcdef0123456789abcdef01234567";
    static final String FILE = "/hf/team/model/resolve/main/weights.bin";
    static final int XORB = Xorbs.XORB_BYTES;
    static final Content WEIGHTS = Content.random(1, 2 * XORB + 200_000);

    @TempDir
    Path directory;

    TestMirror mirror;

    @BeforeEach
    void open() throws IOException {
        mirror = new TestMirror(directory);
        hubHas(WEIGHTS.digest(), WEIGHTS.bytes().length);
    }

    void restart(Duration bodyWait) throws IOException {
        mirror.close();
        mirror = new TestMirror(directory, TestMirror.LONG, bodyWait);
        hubHas(WEIGHTS.digest(), WEIGHTS.bytes().length);
    }

    @AfterEach
    void close() {
        mirror.close();
    }

    static HubAnswer file(Digest digest, long sizeBytes) {
        Map<String, String> headers = Map.of("etag", '"' + digest.hex() + '"', "x-repo-commit", COMMIT);
        return new HubAnswer(
                200, new TreeMap<>(headers), Optional.of(new HubAnswer.HubFile(digest, sizeBytes)), new byte[0], true);
    }

    void hubHas(Digest digest, long sizeBytes) {
        mirror.hub.answersClients((_, _) -> new HubReply(404, Map.of(), Optional.empty()));
        mirror.hub.answers(_ -> new Hub.Response(file(digest, sizeBytes), Optional.empty()));
    }

    void store() throws IOException {
        mirror.blobs.complete(directory, WEIGHTS, "");
        mirror.blobs.stored.add(WEIGHTS.digest());
    }

    /** Starts a download of the weights that has released two xorbs, with one wrong byte. */
    ScriptedFetch twoWrongXorbs() throws IOException {
        byte[] bytes = WEIGHTS.bytes().clone();
        bytes[XORB + 5]++;
        ScriptedFetch fetch =
                new ScriptedFetch(directory, Content.of(bytes)).sizeKnown("").release(2 * XORB);
        mirror.blobs.put(WEIGHTS.digest(), _ -> new Delivery.Arriving(fetch));
        return fetch;
    }
}
