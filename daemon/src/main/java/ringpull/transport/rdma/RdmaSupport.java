package ringpull.transport.rdma;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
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

    /** Whether this process can open any RDMA device, whatever the state of its link. */
    public static boolean hasDevice() {
        if (problem().isPresent()) {
            return false;
        }
        try (CmEndpoint _ = new CmEndpoint()) {
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    /** Whether this address is currently on an RDMA device. Requires {@link #hasDevice}. */
    public static boolean isOnDevice(InetAddress address) {
        try (CmEndpoint endpoint = new CmEndpoint()) {
            endpoint.bind(address, 0);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    static void check() throws IOException {
        Optional<String> problem = problem();
        if (problem.isPresent()) {
            throw new IOException("RDMA cannot be used: " + problem.get());
        }
    }
}
