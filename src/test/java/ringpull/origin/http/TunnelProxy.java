package ringpull.origin.http;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;

/** A proxy that leads every tunnel to a server of the test, whatever host was asked for, or answers without one. */
public final class TunnelProxy implements AutoCloseable {
    private final ServerSocket listener = new ServerSocket(0, 5, InetAddress.ofLiteral("127.0.0.1"));
    private final Function<String, InetSocketAddress> servers;
    private final String answer;
    private final List<String> heads = new CopyOnWriteArrayList<>();
    private final List<Socket> clients = new CopyOnWriteArrayList<>();

    /** @param answer the status line to every request, and headers */
    TunnelProxy(HostileServer server, String answer) throws IOException {
        this(_ -> new InetSocketAddress(server.address(), server.port()), answer);
    }

    private TunnelProxy(Function<String, InetSocketAddress> servers, String answer) throws IOException {
        this.servers = servers;
        this.answer = answer;
        Thread.ofVirtual().start(this::accept);
    }

    public static TunnelProxy to(HostileServer server) throws IOException {
        return new TunnelProxy(server, "HTTP/1.1 200 OK");
    }

    /** @param servers chooses the server for a host and port */
    public static TunnelProxy routing(Function<String, InetSocketAddress> servers) throws IOException {
        return new TunnelProxy(servers, "HTTP/1.1 200 OK");
    }

    /** With a user and a password. */
    public HttpUrl url() {
        return HttpUrl.parse("http://puller:s3cret@127.0.0.1:" + listener.getLocalPort());
    }

    /** What the requests for tunnels began with. */
    List<String> heads() {
        return heads;
    }

    private void accept() {
        while (!listener.isClosed()) {
            try {
                Socket client = listener.accept();
                clients.add(client);
                Thread.ofVirtual().start(() -> tunnel(client));
            } catch (IOException e) {
                return; // closed
            }
        }
    }

    private void tunnel(Socket client) {
        try (client;
                Socket there = new Socket()) {
            StringBuilder head = new StringBuilder();
            while (!head.toString().endsWith("\r\n\r\n")) {
                head.append((char) client.getInputStream().read());
            }
            heads.add(head.toString());
            there.connect(servers.apply(head.toString().split(" ", -1)[1]));
            client.getOutputStream().write((answer + "\r\n\r\n").getBytes(US_ASCII));
            if (answer.contains(" 200 ")) {
                Thread.ofVirtual().start(() -> pump(client, there));
                there.getInputStream().transferTo(client.getOutputStream());
            }
        } catch (IOException e) {
            heads.add(e.toString());
        }
    }

    private static void pump(Socket from, Socket to) {
        try (InputStream in = from.getInputStream()) {
            in.transferTo(to.getOutputStream());
        } catch (IOException e) {
            return; // the other end is closed
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
        for (Socket client : clients) {
            client.close();
        }
    }
}
