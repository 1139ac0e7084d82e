package ringpull.cluster.swarm.sim;

import java.util.ArrayList;
import java.util.List;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;

/** @param announced the holders that the ring knows */
record SimulatedBlob(Digest digest, long bytes, List<SimulatedNode> announced) {
    static SimulatedBlob of(long bytes, long number) {
        return new SimulatedBlob(
                bytes == 0 ? Digest.of(new byte[0]) : Digest.parse(String.format("sha256:%064x", number)),
                bytes,
                new ArrayList<>());
    }

    int chunks() {
        return Chunk.count(bytes);
    }
}
