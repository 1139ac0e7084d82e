package ringpull.host.containerd;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.io.InputStream;
import java.net.ConnectException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.metrics.Deliveries;

/** Reads a repository from this node's mirror, in the same way as containerd. */
public final class LocalRepository implements AutoCloseable {
    private static final Duration ANSWER_MAX = Duration.ofSeconds(60);
    private static final int ERROR_BYTES_MAX = 1000;

    private final URI mirror;
    private final Source repository;
    private final boolean isCounted;
    private final HttpClient client = HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .connectTimeout(Duration.ofSeconds(5))
            .build();

    /** An image manifest or index. */
    public record Manifest(String mediaType, ByteString json) {}

    /** @param mirror the URL of this node's mirror */
    public LocalRepository(URI mirror, Source repository) {
        this(mirror, repository, true);
    }

    /** @param isCounted whether the daemon counts these blobs as delivered without the requests, as for mounts and copies */
    LocalRepository(URI mirror, Source repository, boolean isCounted) {
        this.isCounted = isCounted;
        this.mirror = mirror;
        this.repository = repository;
    }

    public Manifest manifest(Digest digest) throws IOException, InterruptedException {
        HttpResponse<InputStream> answer = get("manifests", digest);
        try (InputStream body = answer.body()) {
            String type = answer.headers().firstValue("Content-Type").orElse("");
            return new Manifest(type, ByteString.copyFrom(body.readNBytes(ManifestJson.BYTES_MAX)));
        }
    }

    /** Opens a blob. The caller closes the stream. */
    public InputStream blob(Digest digest) throws IOException, InterruptedException {
        return get("blobs", digest).body();
    }

    private HttpResponse<InputStream> get(String kind, Digest digest) throws IOException, InterruptedException {
        String registry = URLEncoder.encode(repository.wireHost(), StandardCharsets.UTF_8);
        URI url = mirror.resolve("/v2/" + repository.wirePath() + "/" + kind + "/" + digest + "?ns=" + registry);
        HttpRequest.Builder request = HttpRequest.newBuilder(url).timeout(ANSWER_MAX);
        if (isCounted) {
            request.header(Deliveries.COUNTED_HEADER, "true");
        }
        HttpResponse<InputStream> answer;
        try {
            answer = client.send(request.build(), HttpResponse.BodyHandlers.ofInputStream());
        } catch (ConnectException e) {
            throw new IOException("the daemon's mirror does not answer at " + mirror + ": is the daemon running?", e);
        }
        if (answer.statusCode() != 200) {
            try (InputStream body = answer.body()) {
                String why = new String(body.readNBytes(ERROR_BYTES_MAX), StandardCharsets.UTF_8);
                throw new IOException("the daemon did not serve " + digest + " (" + answer.statusCode() + " "
                        + why.strip() + "): run this again");
            }
        }
        return answer;
    }

    @Override
    public void close() {
        client.shutdownNow();
    }
}
