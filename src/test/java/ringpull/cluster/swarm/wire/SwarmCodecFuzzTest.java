package ringpull.cluster.swarm.wire;

import com.google.protobuf.InvalidProtocolBufferException;
import org.junit.jupiter.api.Test;
import ringpull.fuzz.Fuzz;
import ringpull.v1.SwarmMessage;

/** What members may send each other about a blob that they pull. */
class SwarmCodecFuzzTest {
    @Test
    void messages() {
        Fuzz fuzz = new Fuzz("SwarmCodec", InvalidProtocolBufferException.class, IllegalArgumentException.class);
        SwarmCodecTest.messages()
                .forEach(message -> fuzz.with(SwarmEncoder.encode(message).toByteArray()));
        fuzz.allocating(400).bytes(input -> SwarmDecoder.decode(SwarmMessage.parseFrom(input)));
    }
}
