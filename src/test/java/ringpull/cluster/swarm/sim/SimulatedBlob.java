package ringpull.cluster.swarm.sim;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;

/** @param announced the holders that the ring knows */
record SimulatedBlob(Digest digest, long bytes, List<SimulatedNode> announced) {
    static SimulatedBlob of(long bytes, long number) {
        String content = bytes == 0 ? "" : Long.toString(number);
        return new SimulatedBlob(Digest.of(content.getBytes(StandardCharsets.UTF_8)), bytes, new ArrayList<>());
    }

    int chunks() {
        return Chunk.count(bytes);
    }
}
