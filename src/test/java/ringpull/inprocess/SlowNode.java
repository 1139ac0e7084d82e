package ringpull.inprocess;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import ringpull.transport.Await;

/** A node that needs half a minute for a blob of {@link #BLOB_BYTES}, until the test lifts its limit. */
record SlowNode(LocalNode node) {
    static final int BLOB_BYTES = 32 * LocalRing.MIB;

    private static final String LIMITS = "[limits]\ndownload = '1 MiB'\norigin = '1 MiB'\n";

    static SlowNode join(LocalRing ring) throws IOException, InterruptedException {
        return new SlowNode(ring.join(ring.config("slow").more(LIMITS)));
    }

    void awaitDownload() throws Exception {
        Await.until(
                "the slow node downloads",
                () -> node.run("status", "--json").json().findValues("reserved_bytes").stream()
                        .anyMatch(bytes -> bytes.asLong() > BLOB_BYTES / 2));
    }

    void speedUp() throws IOException {
        Path file = LocalNode.write(node.config());
        Files.writeString(file, Files.readString(file).replace("'1 MiB'", "'1 GiB'"));
        node.ringpull("reload");
    }
}
