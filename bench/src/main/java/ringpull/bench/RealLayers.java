package ringpull.bench;

import com.google.common.io.CountingOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;
import ringpull.core.blob.Digest;
import ringpull.core.tar.TestTar;
import ringpull.demo.SampleImage;
import ringpull.demo.SampleImage.Blob;

/** Five layers of this machine's programs and libraries, with gzip's default level. Many images can be made from them. */
final class RealLayers {
    static final long DEFAULT_MEGABYTES = 190;

    /** A layer counts as full at this share of its size. */
    static final double FULL = 0.98;

    /** Each layer's share of the compressed size, from the bottom. */
    private static final List<Integer> PERCENTS = List.of(14, 2, 73, 10, 1);

    private static final List<Path> SOURCES = List.of(Path.of("/usr/bin"), Path.of("/usr/lib"));

    private static final int TAR_RECORD = 512;
    private static final int TAR_PATH_MAX = 100;
    private static final int GZIP_TIME_OFFSET = 4;
    private static final int BUFFER = 64 << 10;
    private static final String TYPE = "application/vnd.oci.image.";

    private final Path directory;
    private final List<Layer> layers = new ArrayList<>();
    private int images;

    private record Layer(Path file, Digest diffId, long bytes, long tarBytes) {}

    /** @param bytes the compressed size of all layers */
    RealLayers(Run run, long bytes) throws IOException {
        directory = Files.createTempDirectory(run.directory(), "layers");
        List<Path> unused = new ArrayList<>();
        for (Path source : SOURCES) {
            try (Stream<Path> all = Files.walk(source)) {
                all.filter(file -> Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS))
                        .filter(file -> file.toString().length() <= TAR_PATH_MAX)
                        .sorted()
                        .forEachOrdered(unused::add);
            }
        }
        for (int percent : PERCENTS) {
            layers.add(pack(directory.resolve("layer" + layers.size()), unused, bytes * percent / 100));
        }
    }

    /** Moves files from the list into a layer. It skips those that might not fit. */
    private static Layer pack(Path layer, List<Path> unused, long bytes) throws IOException {
        MessageDigest diffId = Digest.hasher();
        CountingOutputStream packed = new CountingOutputStream(Files.newOutputStream(layer));
        CountingOutputStream tar =
                new CountingOutputStream(new DigestOutputStream(new GZIPOutputStream(packed, BUFFER), diffId));
        try (tar) {
            for (Iterator<Path> files = unused.iterator(); packed.getCount() < FULL * bytes; ) {
                if (!files.hasNext()) {
                    throw new IOException(SOURCES + " have too few files for such an image: lower --megabytes");
                }
                Path file = files.next();
                if (packed.getCount() + Files.size(file) <= bytes) {
                    append(file, tar);
                    files.remove();
                }
            }
            tar.write(new TestTar().bytes());
        }
        return new Layer(layer, Digest.ofBytes(diffId.digest()), packed.getCount(), tar.getCount());
    }

    private static void append(Path file, OutputStream tar) throws IOException {
        TestTar header =
                new TestTar().file(file.toString().substring(1), "").set(124, "%011o".formatted(Files.size(file)));
        tar.write(header.bytes(), 0, TAR_RECORD);
        tar.write(new byte[Math.floorMod(-Files.copy(file, tar), TAR_RECORD)]);
    }

    long bytes() {
        return layers.stream().mapToLong(Layer::bytes).sum();
    }

    long tarBytes() {
        return layers.stream().mapToLong(Layer::tarBytes).sum();
    }

    /** Puts an image into nginx's document root. Its layers have new digests, because their gzip headers have a new time. */
    ServedImage serve(Path www) throws IOException {
        Path folder = Files.createDirectory(directory.resolve("image" + ++images));
        List<Blob> blobs = new ArrayList<>();
        for (Layer layer : layers) {
            Path copy = Files.copy(layer.file, folder.resolve(layer.file.getFileName()));
            try (FileChannel channel = FileChannel.open(copy, StandardOpenOption.WRITE)) {
                ByteBuffer time = ByteBuffer.allocate(Integer.BYTES).order(ByteOrder.LITTLE_ENDIAN);
                channel.write(time.putInt(0, images), GZIP_TIME_OFFSET);
            }
            blobs.add(blob(copy, "layer.v1.tar+gzip"));
        }
        String config = Bench.format(
                "{\"architecture\":\"%s\",\"os\":\"linux\",\"author\":\"image %d\","
                        + "\"rootfs\":{\"type\":\"layers\",\"diff_ids\":[%s]}}",
                SampleImage.hostArchitecture(),
                images,
                layers.stream().map(layer -> "\"" + layer.diffId + "\"").collect(Collectors.joining(",")));
        Blob configBlob = blob(Files.writeString(folder.resolve("config"), config), "config.v1+json");
        String manifest = Bench.format(
                "{\"schemaVersion\":2,\"mediaType\":\"%smanifest.v1+json\",\"config\":%s,\"layers\":[%s]}",
                TYPE,
                descriptor(configBlob),
                blobs.stream().map(RealLayers::descriptor).collect(Collectors.joining(",")));
        Blob manifestBlob = blob(Files.writeString(folder.resolve("manifest"), manifest), "manifest.v1+json");
        return ServedImage.serve(
                www, folder, new SampleImage.Platform(SampleImage.hostArchitecture(), manifestBlob, configBlob, blobs));
    }

    private static Blob blob(Path file, String type) throws IOException {
        MessageDigest hash = Digest.hasher();
        long bytes = Files.copy(file, new DigestOutputStream(OutputStream.nullOutputStream(), hash));
        return new Blob(Digest.ofBytes(hash.digest()), bytes, TYPE + type, file);
    }

    private static String descriptor(Blob blob) {
        return Bench.format(
                "{\"mediaType\":\"%s\",\"digest\":\"%s\",\"size\":%d}", blob.mediaType(), blob.digest(), blob.bytes());
    }
}
