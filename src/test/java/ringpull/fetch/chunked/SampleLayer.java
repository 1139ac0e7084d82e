package ringpull.fetch.chunked;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.github.luben.zstd.Zstd;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.UnaryOperator;
import ringpull.core.blob.Digest;

/** Writes layers with the structure of zstd:chunked, but without a real tar archive. {@code SkopeoLayersTest} has real ones. */
public final class SampleLayer {
    private SampleLayer() {}

    /** @param parts each is compressed on its own; none for a folder */
    public record File(String name, long time, List<byte[]> parts) {
        /** The same seed gives the same parts. */
        public static File random(String name, long seed, int parts, int partBytes) {
            SplittableRandom random = new SplittableRandom(seed);
            List<byte[]> content = new ArrayList<>();
            for (int i = 0; i < parts; i++) {
                content.add(new byte[partBytes]);
                random.nextBytes(content.getLast());
            }
            return new File(name, 0, content);
        }

        public File at(long otherTime) {
            return new File(name, otherTime, parts);
        }
    }

    public static byte[] of(List<File> files) {
        return of(files, 1, UnaryOperator.identity());
    }

    /** @param damage changes the JSON of the table of contents */
    public static byte[] of(List<File> files, int level, UnaryOperator<String> damage) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ObjectNode table = JsonNodeFactory.instance.objectNode().put("version", 1);
        ArrayNode entries = table.putArray("entries");
        String headers = "";
        for (File file : files) {
            int size = file.parts.stream().mapToInt(part -> part.length).sum();
            ObjectNode first = entries.addObject()
                    .put("type", size == 0 ? "dir" : "reg")
                    .put("name", file.name)
                    .put("size", size)
                    .put("modtime", "" + file.time);
            headers += file.name + " " + size + " " + file.time;
            if (size == 0) {
                continue;
            }
            out.writeBytes(Zstd.compress(headers.getBytes(StandardCharsets.UTF_8), level));
            headers = "padding " + size % 512;
            for (int i = 0; i < file.parts.size(); i++) {
                ObjectNode entry = i == 0
                        ? first
                        : entries.addObject().put("type", "chunk").put("name", file.name);
                entry.put("offset", out.size())
                        .put(
                                file.parts.size() == 1 ? "digest" : "chunkDigest",
                                Digest.of(file.parts.get(i)).toString());
                out.writeBytes(Zstd.compress(file.parts.get(i), level));
            }
            first.put("endOffset", out.size());
        }
        out.writeBytes(Zstd.compress(headers.getBytes(StandardCharsets.UTF_8), level));
        byte[] compressed = Zstd.compress(damage.apply(table.toString()).getBytes(StandardCharsets.UTF_8));
        ByteBuffer footer = ByteBuffer.allocate(64)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putLong(out.size())
                .putLong(compressed.length);
        out.writeBytes(compressed);
        out.writeBytes(
                footer.put(56, "GNUlInUx".getBytes(StandardCharsets.UTF_8)).array());
        return out.toByteArray();
    }
}
