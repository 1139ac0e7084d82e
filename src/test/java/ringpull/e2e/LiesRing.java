package ringpull.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;
import static ringpull.e2e.Cluster.CEILING;

import java.io.IOException;
import java.io.InputStream;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.IntFunction;
import ringpull.cluster.home.HomeAnswers;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.tls.TestCertificates;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.inprocess.BlobRegistry;

/** A daemon among members that tell a lie each, and a client that pulls through it as containerd does. */
final class LiesRing implements AutoCloseable {
    private static final String REGISTRY = "registry.test";
    private static final String IMAGE = "team/app";
    private static final String CLUSTER = "demo";

    private final Path directory;
    private final Optional<TestCertificates> certificates;
    private final BlobRegistry registry;
    private final NodeProcess node;
    private final HttpClient client = HttpClient.newHttpClient();
    private int count;

    /**
     * How a pull went.
     *
     * @param fault empty: the client got the right bytes
     */
    record Pull(Lie lie, Duration took, String fault) {}

    /** @param certificates whether the members have some, the liars too */
    LiesRing(Path directory, boolean certificates) throws IOException, InterruptedException {
        this.directory = directory;
        this.certificates = certificates ? Optional.of(new TestCertificates(directory, "ring")) : Optional.empty();
        TestCertificates web = new TestCertificates(directory, "web");
        registry = new BlobRegistry(Optional.of(web.issue("registry", "IP:127.0.0.1")));
        NodeConfig config = NodeConfig.first(
                directory.resolve("n"),
                "honest",
                List.of(new NodeConfig.Registry(
                        REGISTRY, List.of(registry.url()), Optional.empty(), Optional.empty(), Optional.of(web.ca()))));
        if (certificates) {
            Config.Tls files = certificate("honest").orElseThrow();
            config = config.certificates(files.cert(), files.key(), files.ca());
        }
        node = NodeProcess.start(config, List.of(), Cluster.QUICK_RING);
    }

    private Optional<Config.Tls> certificate(String name) throws IOException {
        return certificates.isEmpty()
                ? Optional.empty()
                : Optional.of(certificates.get().member(CLUSTER, name, Instant.now()));
    }

    /** A member joins for each of these lies; all tell them at once, and leave when everybody has what he wanted. */
    List<Pull> pullWith(List<Lie> lies) throws IOException, InterruptedException {
        List<LyingMember> liars = new ArrayList<>();
        try (ExecutorService clients = Executors.newCachedThreadPool()) {
            for (Lie lie : lies) {
                count++;
                String name = "liar-" + count;
                liars.add(new LyingMember(
                        name, "127.0.1." + count, CLUSTER, node.control(), certificate(name), lie, directory));
            }
            Cluster.awaitEligible(node, liars.size() + 1);
            for (LyingMember liar : liars) {
                node.await(liar.name() + " to know all", CEILING, () -> liar.eligible() == liars.size() + 1);
            }
            List<Future<Pull>> pulls =
                    liars.stream().map(liar -> clients.submit(() -> pull(liar))).toList();
            List<Pull> ended = new ArrayList<>();
            for (Future<Pull> pull : pulls) {
                ended.add(Cluster.outcomeOf(pull));
            }
            for (LyingMember liar : liars) {
                awaitFoundOut(liar);
            }
            return ended;
        } finally {
            for (LyingMember liar : liars) {
                liar.leave();
            }
        }
    }

    /** Returns when the daemon distrusts a member at least as much as it should. A holder may have signed a false ladder. */
    private void awaitFoundOut(LyingMember liar) throws IOException, InterruptedException {
        String standing = liar.lie().isSigned && certificates.isPresent() ? "quarantined" : "lowered";
        node.await(
                liar.lie() + " to be found out, and " + liar.name() + " to be " + standing,
                CEILING,
                () -> !liar.lie().isFoundOut
                        || List.of(standing, "quarantined").contains(Cluster.standing(node, liar.name())));
    }

    /** The member tells its lie about something new in the registry, and a client wants that. */
    private Pull pull(LyingMember liar) throws IOException, InterruptedException {
        Lie lie = liar.lie();
        byte[] content = lie.isManifest ? manifestAtHome(liar) : layerAtHome(liar);
        Digest digest = registry.add(content);
        liar.lieAbout(digest, content);
        if (lie.announced.isPresent()) {
            Cluster.awaitHolder(node, liar.name(), digest);
        }
        if (!lie.isManifest && content.length <= HomeAnswers.SMALL_BYTES) {
            byte[] image = manifest(liar.name(), List.of(content));
            get("manifests/" + registry.add(image), image); // which says that it is small
        }
        String tag = "";
        if (lie.meaning.isPresent()) {
            String name = liar.name() + "-";
            String image = "tag " + REGISTRY + "/" + IMAGE + ":" + name;
            tag = name + atHome(liar, number -> Digest.of((image + number).getBytes(UTF_8)));
            registry.tag(tag, content);
        }
        long start = System.nanoTime();
        String fault;
        try {
            fault = tag.isEmpty() ? "" : resolve(tag, content);
            if (fault.isEmpty()) {
                fault = get((lie.isManifest ? "manifests/" : "blobs/") + digest, content);
            }
        } catch (IOException e) {
            fault = e.toString();
        }
        return new Pull(lie, Duration.ofNanos(System.nanoTime() - start), fault);
    }

    /** A layer of which this member is the home: its last bytes are tried out. */
    private static byte[] layerAtHome(LyingMember liar) {
        byte[] layer = new byte[liar.lie().bytes];
        new Random(liar.name().hashCode()).nextBytes(layer);
        int end = layer.length - Integer.BYTES;
        MessageDigest begun = Digest.hasher();
        begun.update(layer, 0, end);
        int number = atHome(liar, tried -> {
            MessageDigest whole = copy(begun);
            whole.update(ByteBuffer.allocate(Integer.BYTES).putInt(tried).flip());
            return Digest.ofBytes(whole.digest());
        });
        ByteBuffer.wrap(layer).putInt(end, number);
        return layer;
    }

    private static MessageDigest copy(MessageDigest hasher) {
        try {
            return (MessageDigest) hasher.clone();
        } catch (CloneNotSupportedException e) {
            throw new AssertionError(e);
        }
    }

    private static byte[] manifestAtHome(LyingMember liar) {
        IntFunction<byte[]> named = number -> manifest(liar.name() + "-" + number, List.of());
        return named.apply(atHome(liar, number -> Digest.of(named.apply(number))));
    }

    /** The first of these digests of which this member is the home. */
    private static int atHome(LyingMember liar, IntFunction<Digest> digests) {
        int number = 0;
        while (!liar.isHome(digests.apply(number))) {
            number++;
        }
        return number;
    }

    private static byte[] manifest(String name, List<byte[]> layers) {
        List<String> parts = layers.stream()
                .map(layer -> "{\"mediaType\":\"application/vnd.oci.image.layer.v1.tar\",\"digest\":\""
                        + Digest.of(layer) + "\",\"size\":" + layer.length + "}")
                .toList();
        return """
            {"schemaVersion":2,"mediaType":"%s","config":{"mediaType":"application/vnd.oci.image.config.v1+json",
            "digest":"%s","size":2},"layers":[%s],"annotations":{"name":"%s"}}\
            """.formatted(BlobRegistry.MANIFEST_TYPE, Digest.of("{}".getBytes(UTF_8)), String.join(",", parts), name)
                .getBytes(UTF_8);
    }

    /** What is wrong with what the mirror says of a tag; a client that is told nothing asks the registry. */
    private String resolve(String tag, byte[] manifest) throws IOException, InterruptedException {
        HttpResponse<Void> answer =
                client.send(request("manifests/" + tag).HEAD().build(), HttpResponse.BodyHandlers.discarding());
        String digestHeader =
                answer.headers().firstValue("Docker-Content-Digest").orElse("")
                        + " of " + answer.headers().firstValue("Content-Length").orElse("")
                        + " bytes, "
                        + answer.headers().firstValue("Content-Type").orElse("");
        String right = Digest.of(manifest) + " of " + manifest.length + " bytes, " + BlobRegistry.MANIFEST_TYPE;
        return List.of(404, 424).contains(answer.statusCode()) || digestHeader.equals(right)
                ? ""
                : answer.statusCode() + ": " + digestHeader;
    }

    private HttpRequest.Builder request(String what) {
        return HttpRequest.newBuilder(node.mirror().resolve("/v2/" + IMAGE + "/" + what + "?ns=" + REGISTRY))
                .header("Accept", BlobRegistry.MANIFEST_TYPE + ", */*")
                .header("User-Agent", "containerd/2.0")
                .timeout(CEILING);
    }

    /** What is wrong with what the mirror sends. Where an answer breaks off, the rest comes from it, or from the registry. */
    private String get(String what, byte[] content) throws IOException, InterruptedException {
        int got = 0;
        while (got < content.length) {
            HttpRequest.Builder request = request(what);
            if (got > 0) {
                request.header("Range", "bytes=" + got + "-");
            }
            HttpResponse<InputStream> answer = client.send(request.build(), HttpResponse.BodyHandlers.ofInputStream());
            try (InputStream body = answer.body()) {
                if (answer.statusCode() / 100 != 2) {
                    // Where nothing came in time the registry is asked, too; nothing else sends a client there.
                    String why = new String(body.readAllBytes(), UTF_8);
                    return got > 0 || why.contains("\"stalled\"") ? "" : answer.statusCode() + ": " + why;
                }
                byte[] piece = new byte[64 << 10];
                for (int length = body.read(piece); length >= 0; length = body.read(piece)) {
                    if (got + length > content.length || !Arrays.equals(piece, 0, length, content, got, got + length)) {
                        return "wrong bytes behind byte " + got;
                    }
                    got += length;
                }
            } catch (IOException _) { // broken off
                continue;
            }
            if (got < content.length) {
                return "an answer that ended at byte " + got;
            }
        }
        return "";
    }

    @Override
    public void close() {
        node.close();
        client.close();
        registry.close();
    }
}
