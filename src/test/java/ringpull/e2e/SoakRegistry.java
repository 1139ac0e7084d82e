package ringpull.e2e;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import ringpull.core.tls.TestCertificates;
import ringpull.inprocess.BlobRegistry;
import ringpull.inprocess.KnownBlob;

/** A registry with a few images, drawn from a seed, which is ill from time to time. */
final class SoakRegistry extends BlobRegistry {
    static final String REPOSITORY = "team/app";

    private static final int IMAGES = 12;
    private static final int LAYERS_MAX = 4;
    private static final int LAYER_BYTES_MAX = 12 << 20;
    private static final String MANIFEST_TYPE = "application/vnd.oci.image.manifest.v1+json";
    private static final int SLOW_STEP_BYTES = 128 << 10;
    private static final long SLOW_STEP_MILLIS = 50;

    private final List<Image> images = new ArrayList<>();
    private final Map<String, KnownBlob> manifests = new ConcurrentHashMap<>();
    private final AtomicInteger requests = new AtomicInteger();
    private volatile Health health = Health.WELL;

    enum Health {
        WELL,
        /** Every answer is 503. */
        DOWN,
        /** Every second answer is 503. */
        BUSY,
        /** Every answer ends half-way. */
        CUT,
        /** Some 2 MiB a second. */
        SLOW
    }

    record Image(KnownBlob manifest, List<KnownBlob> blobs) {
        Image {
            blobs = List.copyOf(blobs);
        }

        List<KnownBlob> layers() {
            return blobs.subList(1, blobs.size());
        }
    }

    SoakRegistry(Optional<TestCertificates.Issued> certificate, RandomGenerator random) throws IOException {
        super(certificate);
        for (int number = 0; number < IMAGES; number++) {
            images.add(image(random));
        }
    }

    private Image image(RandomGenerator random) {
        List<KnownBlob> blobs = new ArrayList<>();
        blobs.add(KnownBlob.blob(bytes(random, 200 + random.nextInt(3_000))));
        for (int left = 1 + random.nextInt(LAYERS_MAX); left > 0; left--) {
            // One half is of every order of magnitude; the other are large.
            double share = random.nextDouble();
            double size = random.nextBoolean() ? Math.pow(LAYER_BYTES_MAX, share) : LAYER_BYTES_MAX * share;
            blobs.add(KnownBlob.blob(bytes(random, (int) size)));
        }
        blobs.forEach(blob -> add(blob.bytes()));
        String layers = blobs.subList(1, blobs.size()).stream()
                .map(layer -> descriptor("layer.v1.tar", layer))
                .collect(Collectors.joining(","));
        KnownBlob manifest = KnownBlob.manifest("{\"schemaVersion\":2,\"mediaType\":\"" + MANIFEST_TYPE
                + "\",\"config\":" + descriptor("config.v1+json", blobs.getFirst()) + ",\"layers\":[" + layers + "]}");
        manifests.put(manifest.path(REPOSITORY), manifest);
        return new Image(manifest, blobs);
    }

    private static byte[] bytes(RandomGenerator random, int size) {
        byte[] bytes = new byte[size];
        random.nextBytes(bytes);
        return bytes;
    }

    private static String descriptor(String type, KnownBlob blob) {
        return "{\"mediaType\":\"application/vnd.oci.image." + type + "\",\"digest\":\"" + blob.digest()
                + "\",\"size\":" + blob.sizeBytes() + "}";
    }

    List<Image> images() {
        return List.copyOf(images);
    }

    Health health() {
        return health;
    }

    /** From now on it is like this. */
    void becomes(Health other) {
        health = other;
    }

    @Override
    protected void answer(HttpExchange exchange) throws IOException {
        boolean refuses = health == Health.DOWN || (health == Health.BUSY && requests.getAndIncrement() % 2 == 0);
        KnownBlob manifest = manifests.get(exchange.getRequestURI().getPath());
        if (refuses) {
            exchange.sendResponseHeaders(503, -1);
        } else if (manifest == null) {
            super.answer(exchange);
        } else {
            boolean head = exchange.getRequestMethod().equals("HEAD");
            exchange.getResponseHeaders().set("Content-Type", MANIFEST_TYPE);
            exchange.getResponseHeaders()
                    .set("Docker-Content-Digest", manifest.digest().toString());
            exchange.sendResponseHeaders(200, head ? -1 : manifest.sizeBytes());
            if (!head) {
                exchange.getResponseBody().write(manifest.bytes());
            }
        }
    }

    @Override
    protected void send(byte[] bytes, int from, OutputStream body) throws IOException {
        int sent = 0;
        while (sent < bytes.length) {
            if (health == Health.DOWN || (health == Health.CUT && sent >= bytes.length / 2)) {
                throw new IOException("cut, as it was asked to be");
            }
            int step = Math.min(SLOW_STEP_BYTES, bytes.length - sent);
            body.write(Arrays.copyOfRange(bytes, sent, sent + step));
            sent += step;
            if (health == Health.SLOW) {
                pause();
            }
        }
    }

    private static void pause() throws IOException {
        try {
            TimeUnit.MILLISECONDS.sleep(SLOW_STEP_MILLIS); // the fault itself
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException(e);
        }
    }
}
