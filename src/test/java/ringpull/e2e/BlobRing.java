package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.tls.TestCertificates;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.inprocess.BlobRegistry;

/** For daemons with certificates that pass on single blobs: an authority, a registry, and a client that asks as containerd does. */
final class BlobRing implements AutoCloseable {
    final BlobRegistry registry = new BlobRegistry();

    private final Path directory;
    private final TestCertificates certificates;
    private final HttpClient client = HttpClient.newHttpClient();

    BlobRing(Path directory) throws IOException {
        this.directory = directory;
        certificates = new TestCertificates(directory, "ring");
    }

    /** A daemon with all its files in a folder of its name. */
    NodeConfig config(String name) throws IOException {
        return config(name, directory.resolve(name));
    }

    NodeConfig config(String name, Path where) throws IOException {
        Config.Tls files = certificates.member("demo", name, Instant.now());
        return NodeConfig.first(where, name, List.of(NodeConfig.Registry.open("registry.test", registry.url())))
                .certificates(files.cert(), files.key(), files.ca());
    }

    /** A blob that the registry has. */
    byte[] blob(long seed, int size) {
        byte[] bytes = new byte[size];
        new SplittableRandom(seed).nextBytes(bytes);
        registry.add(bytes);
        return bytes;
    }

    /** @param named whether the daemon may ask the registry, too */
    byte[] pull(NodeProcess node, byte[] blob, boolean named) throws IOException, InterruptedException {
        HttpResponse<byte[]> answer = get(node, blob, named);
        assertThat(answer.statusCode()).as(Files.readString(node.log())).isEqualTo(200);
        return answer.body();
    }

    HttpResponse<byte[]> get(NodeProcess node, byte[] blob, boolean named) throws IOException, InterruptedException {
        try {
            return client.send(request(node, blob, named), HttpResponse.BodyHandlers.ofByteArray());
        } catch (IOException e) {
            throw new IOException(e + "\nlog of " + node.name() + ":\n" + Files.readString(node.log()), e);
        }
    }

    CompletableFuture<byte[]> pulling(NodeProcess node, byte[] blob) {
        return client.sendAsync(request(node, blob, true), HttpResponse.BodyHandlers.ofByteArray())
                .thenApply(HttpResponse::body);
    }

    private static HttpRequest request(NodeProcess node, byte[] blob, boolean named) {
        String query = named ? "?ns=registry.test" : "";
        return HttpRequest.newBuilder(node.mirror().resolve("/v2/team/app/blobs/" + Digest.of(blob) + query))
                .timeout(Cluster.CEILING)
                .build();
    }

    @Override
    public void close() {
        registry.close();
        client.close();
    }
}
