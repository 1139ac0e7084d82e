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
import java.util.Objects;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.metrics.Deliveries;

/** Reads from this node's mirror, in the same way as containerd. Thread-safe. */
public final class MirrorClient implements AutoCloseable {
    private static final Duration ANSWER_MAX = Duration.ofSeconds(60);
    private static final int ERROR_BYTES_MAX = 1000;

    private final URI mirror;
    private final boolean isCounted;
    private final HttpClient client = HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .connectTimeout(Duration.ofSeconds(5))
            .build();

    /** An image manifest or index. */
    public record Manifest(String mediaType, ByteString json) {}

    /** The mirror does not deliver a blob. The message gives the reason. */
    static final class BlobUnavailable extends IOException {
        BlobUnavailable(String message) {
            super(message);
        }
    }

    /** @param isCounted whether the daemon counts these blobs as delivered without the requests, as for mounts and copies */
    public MirrorClient(URI mirror, boolean isCounted) {
        this.isCounted = isCounted;
        this.mirror = mirror;
    }

    public Manifest manifest(Source repository, Digest digest) throws IOException, InterruptedException {
        HttpResponse<InputStream> answer = get(repository, "manifests", digest);
        try (InputStream body = answer.body()) {
            String type = answer.headers().firstValue("Content-Type").orElse("");
            return new Manifest(type, ByteString.copyFrom(body.readNBytes(ManifestJson.BYTES_MAX)));
        }
    }

    /** Opens a blob. The caller closes the stream. */
    public InputStream blob(Source repository, Digest digest) throws IOException, InterruptedException {
        return get(repository, "blobs", digest).body();
    }

    /** Opens the first bytes of a blob that a member has. The caller closes the stream. */
    InputStream first(Digest digest, long bytes) throws IOException, InterruptedException {
        HttpResponse<InputStream> answer =
                send(HttpRequest.newBuilder(mirror.resolve("/v2/ringpull/repair/blobs/" + digest))
                        .header("Range", "bytes=0-" + (bytes - 1)));
        if (answer.statusCode() != 206 && answer.statusCode() != 200) {
            answer.body().close();
            throw new BlobUnavailable(
                    "the daemon at " + mirror + " cannot verify it: no node of the ring has the blob");
        }
        return answer.body();
    }

    /** Reads the next bytes of a response. Returns fewer only at its end. */
    byte[] next(InputStream answer, int length) throws BlobUnavailable {
        try {
            return answer.readNBytes(length);
        } catch (IOException e) {
            throw interrupted(e);
        }
    }

    /** Reports the cause, because the HTTP client's own message is only "closed". */
    private BlobUnavailable interrupted(IOException e) {
        Throwable cause = e.getCause() == null ? e : e.getCause();
        String why = Objects.requireNonNullElse(cause.getMessage(), cause.toString());
        return new BlobUnavailable(
                "the response of the daemon at " + mirror + " was interrupted (" + why + "): run this again");
    }

    private HttpResponse<InputStream> send(HttpRequest.Builder request) throws BlobUnavailable, InterruptedException {
        if (isCounted) {
            request.header(Deliveries.COUNTED_HEADER, "true");
        }
        try {
            return client.send(request.timeout(ANSWER_MAX).build(), HttpResponse.BodyHandlers.ofInputStream());
        } catch (ConnectException e) {
            throw new BlobUnavailable("no daemon answers at " + mirror + ": is the daemon running?");
        } catch (IOException e) {
            throw interrupted(e);
        }
    }

    private HttpResponse<InputStream> get(Source repository, String kind, Digest digest)
            throws IOException, InterruptedException {
        String registry = URLEncoder.encode(repository.wireHost(), StandardCharsets.UTF_8);
        HttpResponse<InputStream> answer = send(HttpRequest.newBuilder(
                mirror.resolve("/v2/" + repository.wirePath() + "/" + kind + "/" + digest + "?ns=" + registry)));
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
