package ringpull.host.os;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.NoSuchElementException;

/**
 * The range of ports that only processes with {@code CAP_NET_BIND_SERVICE} may bind. An unprivileged user cannot take
 * over such a port while the daemon is down.
 *
 * @param end the first unprivileged port
 * @param allowed whether this process has the capability
 */
public record PrivilegedPorts(int end, boolean allowed) {
    public static final String CAPABILITY = "CAP_NET_BIND_SERVICE";

    private static final int CAP_NET_BIND_SERVICE = 10;
    private static final int USUAL_END = 1024;

    /** Reads the values for this process from {@code /proc}. */
    public static PrivilegedPorts here() {
        return read(Path.of("/proc"));
    }

    public static PrivilegedPorts read(Path proc) {
        int end = USUAL_END;
        try {
            // readAllLines buffers the whole value in one read. The kernel returns a sysctl number only to the first
            // read.
            end = Integer.parseInt(Files.readAllLines(proc.resolve("sys/net/ipv4/ip_unprivileged_port_start"))
                    .getFirst());
        } catch (IOException | NumberFormatException | NoSuchElementException e) {
            // An old kernel, or no /proc.
        }
        return new PrivilegedPorts(end, isAllowed(proc.resolve("self/status")));
    }

    public boolean contains(int port) {
        return port > 0 && port < end;
    }

    private static boolean isAllowed(Path status) {
        try {
            return Files.readAllLines(status).stream()
                    .filter(line -> line.startsWith("CapEff:"))
                    .map(line -> line.substring("CapEff:".length()).strip())
                    .anyMatch(bits -> (Long.parseUnsignedLong(bits, 16) >> CAP_NET_BIND_SERVICE & 1) == 1);
        } catch (IOException | NumberFormatException e) {
            return false;
        }
    }
}
