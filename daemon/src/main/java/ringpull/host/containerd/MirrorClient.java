package ringpull.host.containerd;

import java.io.IOException;
import java.io.InputStream;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.Objects;
import ringpull.core.blob.Digest;

/** Reads verified blobs from this node's mirror, by digest only. */
final class MirrorClient implements AutoCloseable {
    private static final Duration ANSWER_MAX = Duration.ofSeconds(60);

    private final URI mirror;
    private final HttpClient client = HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .connectTimeout(Duration.ofSeconds(5))
            .build();

    MirrorClient(URI mirror) {
        this.mirror = mirror;
    }

    /** The blob is unavailable. The message gives the reason. */
    static final class BlobUnavailable extends IOException {
        BlobUnavailable(String message) {
            super(message);
        }
    }

    /**
     * Opens the first bytes of a blob. The caller closes the stream.
     *
     * @throws BlobUnavailable if no member has the blob, or the daemon is unreachable
     */
    InputStream first(Digest digest, long bytes) throws IOException, InterruptedException {
        HttpRequest request = HttpRequest.newBuilder(mirror.resolve("/v2/ringpull/repair/blobs/" + digest))
                .header("Range", "bytes=0-" + (bytes - 1))
                .timeout(ANSWER_MAX)
                .build();
        HttpResponse<InputStream> answer;
        try {
            answer = client.send(request, HttpResponse.BodyHandlers.ofInputStream());
        } catch (ConnectException e) {
            throw new BlobUnavailable("no daemon answers at " + mirror);
        } catch (IOException e) {
            throw interrupted(e);
        }
        if (answer.statusCode() != 206 && answer.statusCode() != 200) {
            answer.body().close();
            throw new BlobUnavailable(
                    "the daemon at " + mirror + " cannot verify it: no node of the ring has the blob");
        }
        return answer.body();
    }

    /**
     * Reads the next bytes of a response. Returns fewer only at its end.
     *
     * @throws BlobUnavailable if the response is interrupted
     */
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

    @Override
    public void close() {
        client.shutdownNow();
    }
}
