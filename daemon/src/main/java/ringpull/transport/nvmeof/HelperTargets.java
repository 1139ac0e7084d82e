package ringpull.transport.nvmeof;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.UUID;
import ringpull.host.helper.HelperClient;
import ringpull.host.helper.HelperRequest;
import ringpull.host.helper.NvmeofEndpoint;
import ringpull.host.os.Descriptor;

/** Connects to targets through the root helper, because the kernel allows only root to do so. */
record HelperTargets(Path helperSocket) implements Targets {
    private static final Duration CONNECT_WAIT = Duration.ofSeconds(5);
    private static final Duration OPEN_WAIT = Duration.ofSeconds(10);

    @Override
    public TargetConnection connect(NvmeofEndpoint endpoint, HelperRequest.Session session, HelperRequest.Key key)
            throws IOException {
        if (endpoint.fabric() == NvmeofEndpoint.Fabric.TCP) {
            probe(endpoint);
        }
        HelperClient helper = HelperClient.connect(helperSocket);
        try {
            helper.ask(new HelperRequest.Connect(endpoint, session, key), CONNECT_WAIT);
            return new Connected(helper);
        } catch (IOException | RuntimeException e) {
            helper.close();
            throw e;
        }
    }

    /**
     * Checks that the target is listening. The kernel makes one connection at a time, and an attempt blocks for minutes
     * if the target does not respond.
     */
    private static void probe(NvmeofEndpoint endpoint) throws IOException {
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(endpoint.address(), endpoint.port()), (int)
                    CONNECT_WAIT.dividedBy(2).toMillis());
        }
    }

    private record Connected(HelperClient helper) implements TargetConnection {
        @Override
        public Disk open(UUID namespace) throws IOException {
            Descriptor device = helper.ask(new HelperRequest.Open(namespace), OPEN_WAIT);
            return new Disk() {
                @Override
                public int read(ByteBuffer direct, long offset) throws IOException {
                    return device.read(direct, offset);
                }

                @Override
                public void close() {
                    device.close();
                }
            };
        }

        @Override
        public void close() {
            helper.close();
        }
    }
}
