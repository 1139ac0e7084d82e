package ringpull.bench;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.amazon.corretto.crypto.provider.AmazonCorrettoCryptoProvider;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import ringpull.core.tls.Pem;
import ringpull.demo.NodeConfig;

/** A distant HTTPS server on the lab's bridge. A request costs a round trip, a new connection two more, and each connection is paced. */
final class FarServer implements AutoCloseable {
    static final Duration ROUND_TRIP = Duration.ofMillis(40);

    /** 50 MB/s. */
    private static final long NANOS_PER_BYTE = 20;

    /** A connection that has fallen behind its rate can catch up by this much. */
    private static final long CATCH_UP_NANOS = 50_000_000;

    private static final int BUFFER_BYTES = 256 << 10;
    private static final int BACKLOG = 256;
    private static final Pattern RANGE = Pattern.compile("bytes=(\\d+)-(\\d*)");

    /** @param headers their names are in lower case */
    record Request(String method, String path, String query, Map<String, String> headers, String body) {
        String header(String name) {
            return headers.getOrDefault(name, "");
        }

        String host() {
            return header("host").split(":", -1)[0];
        }

        /** Returns the offset of the first requested byte. */
        long from() {
            Matcher range = RANGE.matcher(header("range"));
            return range.matches() ? Long.parseLong(range.group(1)) : 0;
        }
    }

    record Reply(int status, Map<String, String> headers, Content body) {
        static Reply empty(int status, Map<String, String> headers) {
            return new Reply(status, headers, Content.EMPTY);
        }

        static Reply json(String text) {
            return new Reply(200, Map.of("Content-Type", "application/json"), Content.of(text));
        }

        /** Returns a file, or the requested range of it. */
        static Reply file(Request request, Map<String, String> headers, Content file) {
            Map<String, String> all = new HashMap<>(headers);
            all.put("Accept-Ranges", "bytes");
            Matcher range = RANGE.matcher(request.header("range"));
            if (!range.matches()) {
                return new Reply(200, all, file);
            }
            long size = file.size();
            if (request.from() >= size) {
                return empty(416, Map.of("Content-Range", "bytes */" + size));
            }
            long to = range.group(2).isEmpty() ? size : Math.min(size, Long.parseLong(range.group(2)) + 1);
            all.put("Content-Range", "bytes " + request.from() + "-" + (to - 1) + "/" + size);
            return new Reply(206, all, file.range(request.from(), to));
        }
    }

    private final Function<Request, Reply> handler;
    private final SSLContext tls;
    private final ServerSocket listener;
    private final Set<Socket> connections = ConcurrentHashMap.newKeySet();
    private volatile Timeline timeline = new Timeline();

    FarServer(NodeConfig.Certificates certificate, Function<Request, Reply> handler) throws IOException {
        // The server shares the CPUs with the nodes, and Java's own ciphers are slow until they are compiled.
        AmazonCorrettoCryptoProvider.install();
        this.handler = handler;
        this.tls = context(certificate);
        this.listener = new ServerSocket(443, BACKLOG, InetAddress.getByName(Lab.OWN_ADDRESS));
        Thread.ofPlatform().daemon().start(this::accept);
    }

    private static SSLContext context(NodeConfig.Certificates files) throws IOException {
        List<X509Certificate> chain = Pem.certificates(files.cert());
        char[] password = "bench".toCharArray();
        try {
            KeyStore store = KeyStore.getInstance("PKCS12");
            store.load(null, null);
            store.setKeyEntry(
                    "origin",
                    Pem.privateKey(files.key(), chain.getFirst().getPublicKey()),
                    password,
                    chain.toArray(X509Certificate[]::new));
            KeyManagerFactory keys = KeyManagerFactory.getInstance("SunX509");
            keys.init(store, password);
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(keys.getKeyManagers(), null, null);
            return context;
        } catch (GeneralSecurityException e) {
            throw new IOException("the origin cannot use its certificate: " + e.getMessage(), e);
        }
    }

    /** Closes all connections, as a minute without pulls would, and returns a new timeline. */
    Timeline reset() throws IOException, InterruptedException {
        for (Socket connection : connections) {
            connection.close();
        }
        Thread.sleep(ROUND_TRIP); // the clients notice it meanwhile
        timeline = new Timeline();
        return timeline;
    }

    private void accept() {
        try {
            while (true) {
                Socket socket = listener.accept();
                Thread.ofPlatform().daemon().start(() -> serve(socket));
            }
        } catch (IOException e) {
            // The server was closed.
        }
    }

    private void serve(Socket socket) {
        String client = socket.getInetAddress().getHostAddress();
        connections.add(socket);
        try (socket) {
            socket.setTcpNoDelay(true);
            for (String handshake : List.of("TCP", "TLS")) {
                timeline.handshake(client, handshake);
                Thread.sleep(ROUND_TRIP);
            }
            SSLSocket secure = (SSLSocket) tls.getSocketFactory().createSocket(socket, null, true);
            InputStream in = new BufferedInputStream(secure.getInputStream());
            OutputStream out = new BufferedOutputStream(secure.getOutputStream(), BUFFER_BYTES);
            while (true) {
                Request request = read(in);
                Reply reply = handler.apply(request);
                Timeline.Trip trip = timeline.request(client, request, reply.status);
                Thread.sleep(ROUND_TRIP);
                write(out, request, reply, trip);
            }
        } catch (IOException | InterruptedException e) {
            // One side has closed the connection.
        } finally {
            connections.remove(socket);
        }
    }

    private static Request read(InputStream in) throws IOException {
        String[] words = line(in).split(" ", -1);
        String[] target = words[1].split("\\?", 2);
        Map<String, String> headers = new HashMap<>();
        for (String line = line(in); !line.isEmpty(); line = line(in)) {
            String[] header = line.split(": *", 2);
            headers.put(header[0].toLowerCase(Locale.ROOT), header[1]);
        }
        byte[] body = in.readNBytes(Integer.parseInt(headers.getOrDefault("content-length", "0")));
        return new Request(
                words[0], target[0], target.length > 1 ? target[1] : "", headers, new String(body, ISO_8859_1));
    }

    private static String line(InputStream in) throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.read(); next != '\n'; next = in.read()) {
            if (next < 0) {
                throw new EOFException();
            }
            line.append((char) next);
        }
        return line.toString().strip();
    }

    private static void write(OutputStream out, Request request, Reply reply, Timeline.Trip trip)
            throws IOException, InterruptedException {
        StringBuilder head =
                new StringBuilder("HTTP/1.1 " + reply.status + " Reply\r\nContent-Length: " + reply.body.size());
        reply.headers.forEach((name, value) -> head.append("\r\n" + name + ": " + value));
        out.write((head + "\r\n\r\n").getBytes(ISO_8859_1));
        out.flush();
        long due = System.nanoTime();
        for (byte[] piece : request.method.equals("HEAD") ? List.<byte[]>of() : reply.body.pieces()) {
            long now = System.nanoTime();
            due = Math.max(due, now - CATCH_UP_NANOS) + piece.length * NANOS_PER_BYTE;
            Thread.sleep(Duration.ofNanos(due - now));
            trip.sending(piece.length);
            out.write(piece);
        }
        out.flush();
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }
}
