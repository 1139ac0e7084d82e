package ringpull.inprocess;

import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Takes blobs through a daemon's mirror, goes on where an answer ended, as containerd does, and compares each byte as it comes. */
public final class ComparingClient implements AutoCloseable {
    private static final Duration HEADER_WAIT = Duration.ofSeconds(60);
    private static final int STEP_BYTES = 64 << 10;
    private static final long RETRY_MILLIS = 100;
    private static final Pattern REASON = Pattern.compile("\"reason\":\"(\\w+)\"");

    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final String query;

    /** @param registry what image names call it */
    public ComparingClient(String registry) {
        query = "?ns=" + registry;
    }

    /** Is told what happened on the way. */
    public interface Witness {
        /** An answer without a byte: the client would go upstream. */
        void refused(KnownBlob blob, String reason, String detail);

        /** A byte came, or the end of an answer, that is not the blob's. */
        void wrong(KnownBlob blob, int offset, long bytes);
    }

    /**
     * Returns when these bytes have come; asks again and again until then.
     *
     * @param mirror where to ask now: a daemon that was restarted is elsewhere
     * @param from the first byte that is wanted
     * @param end from here on the client has enough, and hangs up
     */
    public void take(Supplier<URI> mirror, String repository, KnownBlob blob, int from, int end, Witness witness)
            throws InterruptedException {
        int at = from;
        while (at < end) {
            int before = at;
            HttpRequest.Builder request = HttpRequest.newBuilder(mirror.get().resolve(blob.path(repository) + query))
                    .timeout(HEADER_WAIT);
            if (at > 0) {
                request.header("Range", "bytes=" + at + "-");
            }
            try {
                HttpResponse<InputStream> answer =
                        http.send(request.build(), HttpResponse.BodyHandlers.ofInputStream());
                try (InputStream body = answer.body()) {
                    if (answer.statusCode() == (at > 0 ? 206 : 200)) {
                        at = compare(answer, body, blob, at, end, witness);
                    } else {
                        refused(answer.statusCode(), body, blob, witness);
                    }
                }
            } catch (IOException e) {
                witness.refused(blob, "connection", e.toString());
            }
            if (at == before) {
                TimeUnit.MILLISECONDS.sleep(RETRY_MILLIS);
            }
        }
    }

    private static void refused(int status, InputStream body, KnownBlob blob, Witness witness) throws IOException {
        String text = new String(body.readAllBytes(), StandardCharsets.UTF_8);
        Matcher reason = REASON.matcher(text);
        witness.refused(blob, reason.find() ? reason.group(1) : Integer.toString(status), text);
    }

    /** How far the client has come when the answer ends, whole or not. */
    private static int compare(
            HttpResponse<InputStream> answer, InputStream body, KnownBlob blob, int from, int end, Witness witness) {
        long promised = answer.headers().firstValueAsLong("Content-Length").orElse(-1);
        if (promised != blob.sizeBytes() - from) {
            witness.wrong(blob, from, Math.abs(blob.sizeBytes() - from - promised));
        }
        byte[] step = new byte[STEP_BYTES];
        int at = from;
        try {
            for (int read = body.read(step); read >= 0 && at < end; read = body.read(step)) {
                int wrong = blob.wrongBytes(at, step, read);
                if (wrong > 0) {
                    witness.wrong(blob, at, wrong);
                }
                at += read;
            }
        } catch (IOException e) {
            return at; // broken off: the client asks for the rest
        }
        return at;
    }

    @Override
    public void close() {
        http.shutdownNow();
    }
}
