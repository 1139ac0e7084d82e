package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.github.luben.zstd.Zstd;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;
import ringpull.core.blob.Digest;
import ringpull.core.tar.TestTar;
import ringpull.demo.SampleImage;

/** An image for containers. Its layers take turns with gzip, zstd and no compression. */
record TestImage(String manifest, List<Digest> layers) {
    static final String REPOSITORY = LocalRing.REGISTRY + "/" + LocalRing.REPOSITORY + ":";

    static final List<String> COMPRESSIONS = List.of("+gzip", "+zstd", "");

    /** All layers but the first have a title, as those that olot adds to a base image. */
    static TestImage push(BlobRegistry registry, String tag, TestTar... archives) throws IOException {
        return push(registry, tag, Stream.of(archives).map(TestTar::bytes).toList(), UnaryOperator.identity());
    }

    /** @param changeConfig edits the text of the config */
    static TestImage push(BlobRegistry registry, String tag, List<byte[]> archives, UnaryOperator<String> changeConfig)
            throws IOException {
        return push(registry, tag, archives, changeConfig, COMPRESSIONS);
    }

    /** @param compressions the suffixes of the media types, with which the layers take turns */
    static TestImage push(
            BlobRegistry registry,
            String tag,
            List<byte[]> archives,
            UnaryOperator<String> changeConfig,
            List<String> compressions)
            throws IOException {
        List<Digest> layers = new ArrayList<>();
        List<String> descriptors = new ArrayList<>();
        List<String> diffIds = new ArrayList<>();
        for (int i = 0; i < archives.size(); i++) {
            String compression = compressions.get(i % compressions.size());
            byte[] blob = compress(archives.get(i), compression);
            layers.add(registry.add(blob));
            diffIds.add("\"" + Digest.of(archives.get(i)) + "\"");
            descriptors.add(descriptor(
                    "layer.v1.tar" + compression,
                    blob,
                    i == 0 ? "" : ", \"annotations\": {\"org.opencontainers.image.title\": \"title\"}"));
        }
        byte[] config = changeConfig
                .apply("""
                    {"os": "linux", "architecture": "%s", "rootfs": {"type": "layers", "diff_ids": %s}}
                    """.formatted(SampleImage.hostArchitecture(), diffIds))
                .getBytes(UTF_8);
        registry.add(config);
        byte[] manifest = """
            {"schemaVersion": 2, "mediaType": "%s", "config": %s, "layers": %s}
            """.formatted(
                        BlobRegistry.MANIFEST_TYPE, descriptor("config.v1+json", config, ""), descriptors)
                .getBytes(UTF_8);
        registry.tag(tag, manifest);
        return new TestImage(new String(manifest, UTF_8), layers);
    }

    private static byte[] compress(byte[] archive, String compression) throws IOException {
        if (!compression.equals("+gzip")) {
            return compression.isEmpty() ? archive : Zstd.compress(archive);
        }
        ByteArrayOutputStream packed = new ByteArrayOutputStream();
        try (GZIPOutputStream gzip = new GZIPOutputStream(packed)) {
            gzip.write(archive);
        }
        return packed.toByteArray();
    }

    private static String descriptor(String type, byte[] blob, String more) {
        return "{\"mediaType\": \"application/vnd.oci.image.%s\", \"digest\": \"%s\", \"size\": %d%s}"
                .formatted(type, Digest.of(blob), blob.length, more);
    }

    /** Its entry in an index. */
    String forPlatform(String architecture) {
        return descriptor(
                "manifest.v1+json",
                manifest.getBytes(UTF_8),
                ", \"platform\": {\"os\": \"linux\", \"architecture\": \"" + architecture + "\"}");
    }
}
