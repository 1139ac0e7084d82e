package ringpull.core.metrics;

import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.channels.ServerSocketChannel;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.limits.ConnectionTable;
import ringpull.core.limits.FoldedLog;

/**
 * Serves small text pages over HTTP, one request per connection. The JDK's server cannot limit connections per client, so one
 * client could fill the heap or keep the readiness probe out. Netty is not loaded yet when this port opens.
 */
final class PageServer implements AutoCloseable {
    private static final FoldedLog log = FoldedLog.of(PageServer.class);

    static final int CONNECTIONS_MAX = 128;
    static final int REQUEST_BYTES_MAX = 16 << 10;

    /** For the request and the answer together. */
    private static final Duration EXCHANGE_MAX = Duration.ofSeconds(10);

    private static final Duration ACCEPT_RETRY = Duration.ofMillis(100);
    private static final int BACKLOG = 1024;

    /** A request through a proxy may have a whole URL in place of the path. */
    private static final Pattern REQUEST_LINE =
            Pattern.compile("([A-Z]+) (?:http://[^/ ]+)?(/\\S*) HTTP/1\\.[01]\r?\n");

    private final ServerSocket listener;
    private final ConnectionTable connections;
    private final CountDownLatch closed = new CountDownLatch(1);

    /** @param head the request line and the headers */
    record Request(String method, String path, InetAddress client, String head) {
        private static final Pattern LOOPBACK_HOST =
                Pattern.compile("(?i)\\nHost: *(?:localhost|127(?:\\.\\d{1,3}){3}|\\[::1])(?::\\d+)? *\r?\n");
        private static final Pattern PROXIED =
                Pattern.compile("(?i)\\n(?:Forwarded|Via|X-Forwarded-[a-z]+|X-Real-IP):");

        /**
         * Whether a user of this host has asked. A proxy also connects from loopback, and so does a browser for a web site whose name
         * resolves to a loopback address.
         */
        boolean isLocal() {
            return client.isLoopbackAddress()
                    && LOOPBACK_HOST.matcher(head).find()
                    && !PROXIED.matcher(head).find();
        }
    }

    record Page(int status, String type, String body) {
        static Page text(int status, String line) {
            return new Page(status, "text/plain; charset=utf-8", line + "\n");
        }
    }

    PageServer(InetSocketAddress address, LongSupplier nanoTime) throws IOException {
        listener = ServerSocketChannel.open().socket();
        try {
            listener.bind(address, BACKLOG);
        } catch (IOException e) {
            listener.close();
            throw e;
        }
        connections = new ConnectionTable(CONNECTIONS_MAX, nanoTime);
    }

    InetSocketAddress address() {
        return (InetSocketAddress) listener.getLocalSocketAddress();
    }

    void start(Function<Request, Page> pages) {
        Thread.ofPlatform().daemon().name("metrics").start(() -> {
            try {
                while (!listener.isClosed()) {
                    accept(pages);
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        });
    }

    private void accept(Function<Request, Page> pages) throws InterruptedException {
        try {
            Socket socket = listener.accept();
            Optional<ConnectionTable.Entry> place = connections.admit(socket.getInetAddress(), () -> close(socket));
            if (place.isPresent()) {
                Thread.ofVirtual().name("metrics-request").start(() -> serve(socket, place.get(), pages));
            } else {
                close(socket);
            }
        } catch (IOException | RuntimeException e) {
            if (!listener.isClosed()) {
                log.warn("the metrics port cannot accept a connection: {}", e.toString());
                var _ = closed.await(ACCEPT_RETRY.toMillis(), TimeUnit.MILLISECONDS);
            }
        }
    }

    private static void serve(Socket socket, ConnectionTable.Entry place, Function<Request, Page> pages) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        var _ = done.orTimeout(EXCHANGE_MAX.toMillis(), TimeUnit.MILLISECONDS).whenComplete((_, _) -> close(socket));
        try {
            InputStream in = new BufferedInputStream(socket.getInputStream());
            Optional<String> head = readHead(in);
            place.enter(ConnectionTable.State.WORKING);
            Matcher line = REQUEST_LINE.matcher(head.orElse(""));
            boolean valid = line.lookingAt();
            Page page = valid
                    ? pages.apply(
                            new Request(line.group(1), line.group(2), socket.getInetAddress(), head.orElseThrow()))
                    : head.isPresent()
                            ? Page.text(400, "this is not an HTTP/1.1 request")
                            : Page.text(431, "a request may have at most " + REQUEST_BYTES_MAX + " bytes");
            place.enter(ConnectionTable.State.SENDING);
            send(socket, page, valid && line.group(1).equals("HEAD"));
            place.enter(ConnectionTable.State.IDLE);
            // Closing with unread input would reset the connection, and the client could lose the answer.
            var _ = in.skip(REQUEST_BYTES_MAX);
        } catch (IOException e) {
            log.debug("a connection to the metrics port ended: {}", e.toString());
        } finally {
            place.remove();
            done.complete(null);
        }
    }

    /** Reads up to the empty line. Returns empty if the request is too large. */
    private static Optional<String> readHead(InputStream in) throws IOException {
        StringBuilder head = new StringBuilder();
        int previous = 0;
        while (head.length() < REQUEST_BYTES_MAX) {
            int next = in.read();
            if (next < 0) {
                throw new EOFException("the request is incomplete");
            }
            head.append((char) next);
            if (next == '\n' && previous == '\n') {
                return Optional.of(head.toString());
            }
            previous = next == '\r' ? previous : next;
        }
        return Optional.empty();
    }

    private static void send(Socket socket, Page page, boolean headOnly) throws IOException {
        String reason = switch (page.status) {
            case 200 -> "OK";
            case 404 -> "Not Found";
            case 405 -> "Method Not Allowed";
            case 503 -> "Service Unavailable";
            default -> "Bad Request";
        };
        String head = "HTTP/1.1 " + page.status + " " + reason + "\r\nContent-Type: " + page.type
                + "\r\nContent-Length: " + page.body.getBytes(StandardCharsets.UTF_8).length + "\r\n"
                + (page.status == 405 ? "Allow: GET, HEAD\r\n" : "")
                + "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\nConnection: close\r\n\r\n";
        socket.getOutputStream().write((headOnly ? head : head + page.body).getBytes(StandardCharsets.UTF_8));
        socket.shutdownOutput();
    }

    private static void close(AutoCloseable socket) {
        try {
            socket.close();
        } catch (Exception e) {
            log.debug("a socket of the metrics port could not be closed: {}", e.toString());
        }
    }

    @Override
    public void close() {
        close(listener);
        closed.countDown();
    }
}
