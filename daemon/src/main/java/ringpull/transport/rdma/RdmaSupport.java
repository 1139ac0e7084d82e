package ringpull.transport.rdma;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** Whether this process can use RDMA at all. */
public final class RdmaSupport {
    /** Exists if the kernel module rdma_ucm is loaded. */
    private static final Path CONNECTIONS = Path.of("/dev/infiniband/rdma_cm");

    private RdmaSupport() {}

    /** Returns why RDMA cannot be used and how to fix it, or empty if it can be used. */
    public static Optional<String> problem() {
        if (!Files.exists(CONNECTIONS)) {
            return Optional.of("there is no " + CONNECTIONS
                    + ": no RDMA device, the kernel module rdma_ucm is not loaded, or the systemd unit denies"
                    + " access to devices");
        }
        if (!Files.isReadable(CONNECTIONS) || !Files.isWritable(CONNECTIONS)) {
            return Optional.of(CONNECTIONS + " may not be opened by this user");
        }
        return Native.problem();
    }

    /** Whether all of these addresses are currently on RDMA devices of this host. */
    public static boolean isOn(List<InetAddress> addresses) {
        if (problem().isPresent()) {
            return false;
        }
        for (InetAddress address : addresses) {
            try (CmEndpoint endpoint = new CmEndpoint()) {
                endpoint.bind(address, 0);
            } catch (IOException e) {
                return false;
            }
        }
        return true;
    }

    static void check() throws IOException {
        Optional<String> problem = problem();
        if (problem.isPresent()) {
            throw new IOException("RDMA cannot be used: " + problem.get());
        }
    }
}
