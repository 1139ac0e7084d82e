package ringpull.core.delta;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.StringJoiner;

/** Makes safetensors files and training steps. */
public final class Checkpoints {
    private Checkpoints() {}

    public static byte[] random(Random random, int length) {
        byte[] bytes = new byte[length];
        random.nextBytes(bytes);
        return bytes;
    }

    /** A copy in which a low bit of one in a hundred bytes has changed. */
    public static byte[] step(Random random, byte[] before) {
        byte[] after = before.clone();
        for (int i = 0; i < Math.ceilDiv(after.length, 100); i++) {
            after[random.nextInt(after.length)] ^= (byte) (1 + random.nextInt(3));
        }
        return after;
    }

    public static byte[] safetensors(String remark, Map<String, byte[]> tensors) {
        StringJoiner header = new StringJoiner(",", "{", "}").add("\"__metadata__\":{\"remark\":\"" + remark + "\"}");
        int offset = 0;
        for (Map.Entry<String, byte[]> tensor : tensors.entrySet()) {
            int length = tensor.getValue().length;
            header.add("\"%s\":{\"dtype\":\"U8\",\"shape\":[%d],\"data_offsets\":[%d,%d]}"
                    .formatted(tensor.getKey(), length, offset, offset + length));
            offset += length;
        }
        return withHeader(header.toString(), List.copyOf(tensors.values()));
    }

    static byte[] withHeader(String header, List<byte[]> data) {
        byte[] json = header.getBytes(StandardCharsets.UTF_8);
        ByteBuffer file = ByteBuffer.allocate(Long.BYTES
                + json.length
                + data.stream().mapToInt(part -> part.length).sum());
        file.order(ByteOrder.LITTLE_ENDIAN).putLong(json.length).put(json);
        data.forEach(file::put);
        return file.array();
    }
}
