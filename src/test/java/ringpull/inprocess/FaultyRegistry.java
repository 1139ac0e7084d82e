package ringpull.inprocess;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.io.OutputStream;
import java.util.concurrent.atomic.AtomicInteger;

/** A registry with one kind of fault. It counts how often it failed. */
final class FaultyRegistry extends BlobRegistry {
    private static final int CUT_BYTES = 4 << 20;

    private final AtomicInteger requests = new AtomicInteger();
    private final AtomicInteger failures = new AtomicInteger();
    private final Illness illness;

    enum Illness {
        /** Every second request is answered with 503 or 429, with and without Retry-After. */
        BUSY,
        /** Every answer ends after 4 MiB. */
        CUT,
        /** It sends all of a blob whatever part it is asked for, as caches do that do not have it yet. */
        WHOLE
    }

    FaultyRegistry(Illness illness) throws IOException {
        this.illness = illness;
    }

    /** Requests that it did not answer as it should. */
    int failures() {
        return failures.get();
    }

    @Override
    protected void answer(HttpExchange exchange) throws IOException {
        boolean blob = exchange.getRequestURI().getPath().contains("/blobs/");
        int number = blob ? requests.getAndIncrement() : 1;
        if (illness != Illness.BUSY || number % 2 == 1) {
            super.answer(exchange);
            return;
        }
        if (number % 4 == 0) {
            exchange.getResponseHeaders().set("Retry-After", "1");
        }
        exchange.sendResponseHeaders(number % 8 < 4 ? 503 : 429, -1);
        failures.incrementAndGet();
    }

    @Override
    protected String range(HttpExchange exchange) {
        String range = super.range(exchange);
        if (illness != Illness.WHOLE) {
            return range;
        }
        failures.addAndGet(range.isEmpty() ? 0 : 1);
        return "";
    }

    @Override
    protected void send(byte[] bytes, int from, OutputStream body) throws IOException {
        int sent = illness == Illness.CUT ? Math.min(bytes.length, CUT_BYTES) : bytes.length;
        body.write(bytes, 0, sent);
        if (sent < bytes.length) {
            failures.incrementAndGet();
            throw new IOException("cut, as it was asked to be");
        }
    }
}
