package ringpull.bench;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32;
import ringpull.bench.FarServer.Reply;
import ringpull.bench.FarServer.Request;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.tar.TestTar;
import ringpull.demo.SampleImage;

/** A registry with generated images. Like Docker Hub, it requires a token even for public images, and redirects blobs to a CDN. */
final class FarRegistry {
    static final String NAME = "registry.test";
    static final URI URL = URI.create("https://" + NAME);
    static final String USER = "user";
    static final String PASSWORD = "password";

    private static final String TOKEN_SERVER = "auth.test";
    private static final String CDN = "cdn.test";
    static final List<String> HOSTS = List.of(NAME, TOKEN_SERVER, CDN);

    private static final String LOGIN =
            "Basic " + Base64.getEncoder().encodeToString((USER + ":" + PASSWORD).getBytes(UTF_8));
    private static final String CHALLENGE = "Bearer realm=\"https://" + TOKEN_SERVER + "/token\",service=\"test\"";
    private static final Pattern PATH = Pattern.compile("/(?:v2|signed)/((.+)/(blobs|manifests)/[^/]+)");
    private static final String PRIVATE = "private/";
    private static final String OCI = "application/vnd.oci.image.";
    private static final String MANIFEST = OCI + "manifest.v1+json";
    private static final String INDEX = OCI + "index.v1+json";
    private static final byte[] GZIP_HEADER = {0x1f, (byte) 0x8b, 8, 0, 0, 0, 0, 0, 0, (byte) 0xff};
    private static final int GZIP_BLOCK_BYTES = 65_535;
    private static final int TAR_RECORD_BYTES = 512;
    private static final int TAR_SIZE_OFFSET = 124;

    /** By their paths below {@code /v2/}. */
    private final Map<String, Stored> stored = new ConcurrentHashMap<>();

    record Image(ImageName name, boolean isPrivate, List<Digest> layers) {}

    private record Stored(String mediaType, Digest digest, Content content) {
        Stored(String mediaType, Content content) {
            this(mediaType, content.digest(), content);
        }

        /** Returns the keys of its descriptor. */
        String keys() {
            return Bench.format(
                    "\"mediaType\":\"%s\",\"digest\":\"%s\",\"size\":%d", mediaType, digest, content.size());
        }
    }

    /** Adds a new image in a new repository: an index with one manifest. Each layer has one file of the given size. */
    Image publish(List<Integer> fileSizes, boolean isPrivate) {
        String repository = (isPrivate ? PRIVATE : "team/") + "app"
                + ThreadLocalRandom.current().nextInt(Integer.MAX_VALUE);
        List<Stored> layers = new ArrayList<>();
        List<CompletableFuture<String>> diffIds = new ArrayList<>();
        for (int size : fileSizes) {
            Content tar = tar("file-" + layers.size(), size);
            diffIds.add(CompletableFuture.supplyAsync(() -> "\"" + tar.digest() + "\""));
            layers.add(add(repository + "/blobs/", OCI + "layer.v1.tar+gzip", gzip(tar)));
        }
        String platform = "\"architecture\":\"" + SampleImage.hostArchitecture() + "\",\"os\":\"linux\"";
        String configJson = Bench.format(
                "{%s,\"config\":{},\"rootfs\":{\"type\":\"layers\",\"diff_ids\":%s}}",
                platform, diffIds.stream().map(CompletableFuture::join).toList());
        Stored config = add(repository + "/blobs/", OCI + "config.v1+json", Content.of(configJson));
        String manifestJson = Bench.format(
                "{\"schemaVersion\":2,\"mediaType\":\"%s\",\"config\":{%s},\"layers\":%s}",
                MANIFEST,
                config.keys(),
                layers.stream().map(layer -> "{" + layer.keys() + "}").toList());
        Stored manifest = add(repository + "/manifests/", MANIFEST, Content.of(manifestJson));
        String indexJson = Bench.format(
                "{\"schemaVersion\":2,\"mediaType\":\"%s\",\"manifests\":[{%s,\"platform\":{%s}}]}",
                INDEX, manifest.keys(), platform);
        stored.put(repository + "/manifests/v1", add(repository + "/manifests/", INDEX, Content.of(indexJson)));
        return new Image(
                ImageName.parse(NAME + "/" + repository + ":v1"),
                isPrivate,
                layers.stream().map(Stored::digest).toList());
    }

    private Stored add(String folder, String mediaType, Content content) {
        Stored added = new Stored(mediaType, content);
        stored.put(folder + added.digest, added);
        return added;
    }

    private static Content tar(String name, int size) {
        byte[] empty = new TestTar()
                .file(name, "")
                .set(TAR_SIZE_OFFSET, Bench.format("%011o", size))
                .bytes();
        List<byte[]> pieces = new ArrayList<>();
        pieces.add(Arrays.copyOf(empty, TAR_RECORD_BYTES));
        pieces.addAll(Content.random(size, GZIP_BLOCK_BYTES).pieces());
        pieces.add(new byte[Math.floorMod(-size, TAR_RECORD_BYTES) + 2 * TAR_RECORD_BYTES]);
        return new Content(pieces);
    }

    /** Stores each piece as an uncompressed block, so that decompression does not hide a pull's waits. */
    private static Content gzip(Content tar) {
        List<byte[]> pieces = new ArrayList<>(List.of(GZIP_HEADER));
        CRC32 crc = new CRC32();
        for (byte[] piece : tar.pieces()) {
            crc.update(piece);
            pieces.add(blockHeader(false, piece.length));
            pieces.add(piece);
        }
        pieces.add(blockHeader(true, 0));
        pieces.add(littleEndian(8)
                .putInt((int) crc.getValue())
                .putInt((int) tar.size())
                .array());
        return new Content(pieces);
    }

    private static byte[] blockHeader(boolean isLast, int length) {
        return littleEndian(5)
                .put((byte) (isLast ? 1 : 0))
                .putShort((short) length)
                .putShort((short) ~length)
                .array();
    }

    private static ByteBuffer littleEndian(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    Reply answer(Request request) {
        String authorization = request.header("authorization");
        if (request.host().equals(TOKEN_SERVER)) {
            boolean isUser = authorization.equals(LOGIN) || request.body().contains("password=" + PASSWORD);
            return Reply.json(Bench.format(
                    "{\"token\":\"%1$s\",\"access_token\":\"%1$s\",\"expires_in\":300}", isUser ? USER : "anybody"));
        }
        Matcher path = PATH.matcher(request.path());
        if (!path.matches()) {
            return Reply.empty(401, Map.of("WWW-Authenticate", CHALLENGE));
        }
        String repository = path.group(2);
        boolean isRegistry = request.host().equals(NAME);
        boolean mayRead =
                repository.startsWith(PRIVATE) ? authorization.equals("Bearer " + USER) : !authorization.isEmpty();
        if (isRegistry && !mayRead) {
            String challenge = CHALLENGE + ",scope=\"repository:" + repository + ":pull\""
                    + (authorization.isEmpty() ? "" : ",error=\"insufficient_scope\"");
            return new Reply(401, Map.of("WWW-Authenticate", challenge), error("UNAUTHORIZED"));
        }
        Stored found = stored.get(path.group(1));
        if (found == null) {
            return new Reply(404, Map.of(), error("NOT_FOUND"));
        }
        boolean isBlob = path.group(3).equals("blobs");
        if (isRegistry && isBlob && request.method().equals("GET")) {
            long expires = Instant.now().getEpochSecond() + 3_000;
            String url = "https://" + CDN + "/signed/" + path.group(1) + "?Expires=" + expires + "&Signature=bench";
            return Reply.empty(307, Map.of("Location", url));
        }
        String type = isBlob ? "application/octet-stream" : found.mediaType;
        return Reply.file(
                request, Map.of("Content-Type", type, "Docker-Content-Digest", found.digest.toString()), found.content);
    }

    private static Content error(String code) {
        return Content.of("{\"errors\":[{\"code\":\"" + code + "\"}]}");
    }
}
