package ringpull.inprocess;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import ringpull.core.blob.ByteRange;
import ringpull.demo.LocalServer;

/** Has one file, under every name that ends with .bin, and does not say its digest. */
final class WebServer implements AutoCloseable {
    final AtomicLong sentBytes = new AtomicLong();
    volatile byte[] file = new byte[0];
    volatile boolean knowsRanges = true;
    volatile boolean hasWeakTags;
    volatile Gate gate = _ -> true;

    /** Returns the status and the error code with which a request for this Range header is refused, as in "403 AccessDenied", or "". */
    volatile UnaryOperator<String> refusal = _ -> "";

    private final LocalServer server = LocalServer.start("/", exchange -> answer(exchange, file));

    /** Is passed in the middle of each body of more than one byte. */
    interface Gate {
        /** False breaks the body off. */
        boolean pass(int firstByte) throws InterruptedException;
    }

    String host() {
        return server.host();
    }

    private void answer(HttpExchange exchange, byte[] bytes) throws IOException, InterruptedException {
        boolean expired = exchange.getRequestURI().toString().endsWith("expired");
        if (expired || !exchange.getRequestURI().getPath().endsWith(".bin")) {
            exchange.sendResponseHeaders(expired ? 403 : 404, -1);
            return;
        }
        String range = String.valueOf(exchange.getRequestHeaders().getFirst("Range"));
        String[] error = refusal.apply(range).split(" ", -1);
        if (error.length == 2) {
            LocalServer.send(exchange, Integer.parseInt(error[0]), "<Error><Code>" + error[1] + "</Code></Error>");
            return;
        }
        exchange.getResponseHeaders()
                .set("ETag", (hasWeakTags ? "W/\"" : "\"") + System.identityHashCode(bytes) + "\"");
        ByteRange part = LocalServer.beginDownload(exchange, knowsRanges ? range : "", bytes.length);
        int from = (int) part.offset();
        int end = (int) part.end();
        int half = (end - from) / 2;
        sentBytes.addAndGet(end - from);
        exchange.getResponseBody().write(bytes, from, half);
        if (half > 0 && !gate.pass(from)) {
            throw new IOException("broken off");
        }
        exchange.getResponseBody().write(bytes, from + half, end - from - half);
    }

    @Override
    public void close() {
        server.close();
    }
}
