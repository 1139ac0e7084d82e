package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import ringpull.core.tls.TestCertificates;
import ringpull.origin.http.HostileServer;
import ringpull.origin.http.TunnelProxy;

/** Stands in front of all servers of a source. It records their requests, and spoils one, or all of a kind. Thread-safe. */
final class SpoilingFront implements AutoCloseable {
    enum Fault {
        NO_ANSWER,
        RESET,
        STATUS_500,
        STATUS_429,
        /** The connection is closed in the middle of the body. */
        CUT_BODY,
        /** The connection stays open after the headers. */
        NO_BODY,
        /** The connection stays open after half of the body. */
        STOPPING_BODY,
        /** The name moves to other content just before the request. */
        MOVE;

        boolean appliesTo(Step step) {
            return switch (this) {
                case CUT_BODY, STOPPING_BODY -> step.bodyBytes > 1;
                case NO_BODY -> step.bodyBytes > 0;
                default -> true;
            };
        }
    }

    /**
     * A request. The order of two nodes' requests varies, so it is identified by its kind and not by its position.
     *
     * @param kind the server, the method and the path, without anything that differs between two pulls
     * @param number counts the requests of that kind, from 1
     */
    record Step(String kind, int number, int bodyBytes) {
        @Override
        public String toString() {
            return kind + " #" + number;
        }
    }

    record Row(Step step, Fault fault) {
        @Override
        public String toString() {
            return fault + " at " + step;
        }
    }

    /** A fault that any number of requests can meet. */
    interface Lasting {
        /** Returns whether it has sent the response. It may also just delay the request. */
        boolean answers(String kind, HostileServer.Request request, OutputStream out) throws IOException;
    }

    private final Optional<Row> row;
    private final Map<String, Integer> counts = new ConcurrentHashMap<>();
    private final ConcurrentLinkedDeque<Step> steps = new ConcurrentLinkedDeque<>();
    private final ConcurrentLinkedDeque<AutoCloseable> open = new ConcurrentLinkedDeque<>();

    /** The address of the front for each server behind it, for the URLs in headers. */
    private final Map<String, String> addresses = new ConcurrentHashMap<>();

    private final AtomicBoolean hasSpoiled = new AtomicBoolean();
    private final CountDownLatch closed = new CountDownLatch(1);
    private volatile Runnable move = () -> {};
    private volatile Lasting lasting = (_, _, _) -> false;

    /** @param row empty to record only */
    SpoilingFront(Optional<Row> row) {
        this.row = row;
    }

    <T extends AutoCloseable> T keep(T resource) {
        open.push(resource);
        return resource;
    }

    void spoilAll(Lasting fault) {
        lasting = fault;
    }

    void onMove(Runnable action) {
        move = action;
    }

    List<Step> steps() {
        return new ArrayList<>(steps);
    }

    int requests() {
        return counts.values().stream().mapToInt(count -> count).sum();
    }

    boolean hasSpoiled() {
        return hasSpoiled.get();
    }

    /** Returns the address of a new plain HTTP server. */
    URI serve(String name, HostileServer.Handler handler) throws IOException {
        return keep(HostileServer.plain((request, out) -> answer(name, handler, request, out)))
                .url();
    }

    /** The same for a server that exists. */
    URI before(String name, URI server) throws IOException {
        return replace(server, serve(name, (request, out) -> forward(server, request, out)));
    }

    /** Replaces a server's address in all response headers. */
    URI replace(URI server, URI front) {
        addresses.put(server.getAuthority() + "/", front.getAuthority() + "/");
        return front;
    }

    /** Returns the address of a proxy that leads all HTTPS requests to this handler. */
    String proxy(TestCertificates.Issued certificate, HostileServer.Handler handler) throws Exception {
        HostileServer server = keep(HostileServer.tls(
                "127.0.0.1",
                0,
                certificate,
                (request, out) -> answer(request.header("host").orElseThrow(), handler, request, out)));
        return keep(TunnelProxy.routing(_ -> new InetSocketAddress(InetAddress.getLoopbackAddress(), server.port())))
                .url()
                .site();
    }

    /** Sends a request without a body to a server on loopback, and copies the response. */
    static void forward(URI server, HostileServer.Request request, OutputStream out) throws IOException {
        StringBuilder head =
                new StringBuilder(request.method() + " " + request.target() + " HTTP/1.1\r\nConnection: close\r\n");
        request.headers()
                .forEach((name, value) -> head.append(name.equals("connection") ? "" : name + ": " + value + "\r\n"));
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), server.getPort())) {
            socket.getOutputStream().write((head + "\r\n" + request.body()).getBytes(ISO_8859_1));
            socket.getInputStream().transferTo(out);
        }
    }

    private static String kind(String server, HostileServer.Request request) {
        String target = request.target();
        return server + " " + request.method() + " "
                + target.replaceFirst("\\?.*", "").replaceAll("(\\p{XDigit}{6})\\p{XDigit}{34,}", "$1")
                + (target.matches(".*(continuation-token|marker)=.*") ? " (next page)" : "")
                + (request.header("range").equals(Optional.of("bytes=0-0")) ? " (first byte)" : "")
                + (request.header("authorization").isPresent() ? " (logged in)" : "");
    }

    private void answer(String server, HostileServer.Handler handler, HostileServer.Request request, OutputStream out)
            throws IOException {
        String kind = kind(server, request);
        int number = counts.merge(kind, 1, Integer::sum);
        if (lasting.answers(kind, request, out)) {
            return;
        }
        Optional<Fault> fault = row.filter(one -> one.step.kind.equals(kind) && one.step.number == number)
                .map(Row::fault);
        fault.ifPresent(_ -> hasSpoiled.set(true));
        if (fault.equals(Optional.of(Fault.MOVE))) {
            move.run();
        }
        ByteArrayOutputStream buffer = new ByteArrayOutputStream();
        handler.answer(request, buffer);
        byte[] response = buffer.toByteArray();
        String begin = new String(response, 0, Math.min(response.length, 8192), ISO_8859_1);
        int bodyAt = begin.indexOf("\r\n\r\n") + 4;
        int bodyBytes = response.length - bodyAt;
        steps.add(new Step(kind, number, bodyBytes));
        String text = begin.substring(0, bodyAt).replaceFirst("\r\n", "\r\nConnection: close\r\n");
        for (Map.Entry<String, String> address : addresses.entrySet()) {
            text = text.replace(address.getKey(), address.getValue());
        }
        byte[] head = text.getBytes(ISO_8859_1);
        switch (fault.orElse(Fault.MOVE)) {
            case NO_ANSWER -> hang(out);
            case RESET -> throw new HostileServer.Reset();
            case STATUS_500 -> HostileServer.send(out, 500);
            case STATUS_429 -> HostileServer.send(out, 429, "Retry-After: 1");
            case NO_BODY -> {
                out.write(head);
                hang(out);
            }
            case CUT_BODY, STOPPING_BODY -> {
                out.write(head);
                out.write(response, bodyAt, bodyBytes / 2);
                if (fault.equals(Optional.of(Fault.STOPPING_BODY))) {
                    hang(out);
                }
            }
            case MOVE -> {
                out.write(head);
                out.write(response, bodyAt, bodyBytes);
            }
        }
    }

    private void hang(OutputStream out) throws IOException {
        out.flush();
        try {
            closed.await();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void close() {
        closed.countDown();
        for (AutoCloseable resource : open) {
            try {
                resource.close();
            } catch (Exception e) {
                throw new AssertionError(e);
            }
        }
    }
}
