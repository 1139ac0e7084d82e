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

/** The bytes of blobs as the daemon on this node proves them: from its mirror, asked by digest alone. */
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

    /** The blob is not to be had: who says so, and why. */
    static final class NotToBeHad extends IOException {
        NotToBeHad(String message) {
            super(message);
        }
    }

    /**
     * The first bytes of a blob; the caller closes them.
     *
     * @throws NotToBeHad if nobody in the ring has it, or the daemon does not answer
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
            throw new NotToBeHad("no daemon answers at " + mirror);
        } catch (IOException e) {
            throw brokeOff(e);
        }
        if (answer.statusCode() != 206 && answer.statusCode() != 200) {
            answer.body().close();
            throw new NotToBeHad("the daemon at " + mirror + " cannot verify it: no node of the ring has the blob");
        }
        return answer.body();
    }

    /**
     * The next bytes of an answer; fewer only at its end.
     *
     * @throws NotToBeHad if it breaks off before
     */
    byte[] next(InputStream answer, int length) throws NotToBeHad {
        try {
            return answer.readNBytes(length);
        } catch (IOException e) {
            throw brokeOff(e);
        }
    }

    /** What ended an answer is the cause of what Java says first: "closed". */
    private NotToBeHad brokeOff(IOException e) {
        Throwable cause = e.getCause() == null ? e : e.getCause();
        String why = Objects.requireNonNullElse(cause.getMessage(), cause.toString());
        return new NotToBeHad("the response of the daemon at " + mirror + " was interrupted (" + why + "): run this again");
    }

    @Override
    public void close() {
        client.shutdownNow();
    }
}
