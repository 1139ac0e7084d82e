package ringpull.host.os;

import io.netty.channel.epoll.Epoll;
import io.netty.channel.unix.Socket;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports the service's state to systemd, like {@code sd_notify(3)}. All calls do nothing if {@code NOTIFY_SOCKET} is
 * not set. A failure to report is logged and never thrown, so that it cannot stop the service. Thread-safe.
 */
public final class Systemd {
    private static final Logger log = LoggerFactory.getLogger(Systemd.class);
    private static final int STATUS_CHARS_MAX = 512;
    /** Size of {@code sun_path}. Datagram addresses need no terminating zero byte, so all of it is usable. */
    private static final int ADDRESS_BYTES_MAX = 108;

    private static final int SD_LISTEN_FDS_START = 3;
    private static final Duration STORE_MAX = Duration.ofSeconds(5);

    private final List<String> storedNames;
    private final byte[] address;
    private final Optional<Duration> watchdog;

    /** @param environment the variables set by systemd; usually {@link System#getenv()} */
    public Systemd(Map<String, String> environment) {
        address = address(environment.getOrDefault("NOTIFY_SOCKET", ""));
        watchdog = watchdog(environment);
        storedNames = isThisProcess(environment.getOrDefault("LISTEN_PID", ""))
                ? List.of(environment.getOrDefault("LISTEN_FDNAMES", "").split(":", -1))
                : List.of();
    }

    private static boolean isThisProcess(String pid) {
        return pid.equals(Long.toString(ProcessHandle.current().pid()));
    }

    boolean isPresent() {
        return address.length > 0;
    }

    /** Gives systemd a descriptor, which it passes to the service's next process after a restart, and closes after a stop. */
    void store(String name, Descriptor file) throws IOException {
        UnixSocket.sendDatagram(address, "FDSTORE=1\nFDNAME=" + name, file, STORE_MAX);
    }

    /** The descriptors that earlier processes have stored under this name. */
    List<Descriptor> stored(String name) {
        return IntStream.range(0, storedNames.size())
                .filter(index -> storedNames.get(index).equals(name))
                .mapToObj(index -> new Descriptor(SD_LISTEN_FDS_START + index))
                .toList();
    }

    /** Reports that startup is complete and the service accepts connections. */
    public void ready(String status) {
        send("READY=1\nSTATUS=" + line(status));
    }

    /** Reports that shutdown has begun. */
    public void stopping(String status) {
        send("STOPPING=1\nSTATUS=" + line(status));
    }

    /** Sets the text that {@code systemctl status} shows. */
    public void status(String status) {
        send("STATUS=" + line(status));
    }

    /** Sends a watchdog keep-alive. Must be called at least once per {@link #watchdogTimeout}, ideally twice. */
    public void watchdog() {
        if (watchdog.isPresent()) {
            send("WATCHDOG=1");
        }
    }

    /** Returns how long systemd waits for {@link #watchdog()} before it kills this process; empty if disabled. */
    public Optional<Duration> watchdogTimeout() {
        return watchdog;
    }

    private static Optional<Duration> watchdog(Map<String, String> environment) {
        String pid = environment.get("WATCHDOG_PID");
        if (pid != null && !isThisProcess(pid)) {
            return Optional.empty();
        }
        try {
            long microseconds = Long.parseLong(environment.getOrDefault("WATCHDOG_USEC", "0"));
            return microseconds > 0
                    ? Optional.of(Duration.ofNanos(Math.multiplyExact(microseconds, 1000)))
                    : Optional.empty();
        } catch (ArithmeticException | NumberFormatException e) {
            return Optional.empty();
        }
    }

    /** Encodes a path, or an abstract socket name {@code @name}, in which a zero byte replaces the {@code @}. */
    private static byte[] address(String socket) {
        byte[] bytes = socket.getBytes(StandardCharsets.UTF_8);
        if (bytes.length == 0) {
            return bytes;
        }
        if ((bytes[0] != '/' && bytes[0] != '@') || bytes.length > ADDRESS_BYTES_MAX) {
            log.warn("NOTIFY_SOCKET={} is neither a path nor an abstract name: systemd is not notified", socket);
            return new byte[0];
        }
        if (bytes[0] == '@') {
            bytes[0] = 0;
        }
        return bytes;
    }

    private static String line(String status) {
        String line = status.replace('\n', ' ');
        return line.length() <= STATUS_CHARS_MAX ? line : line.substring(0, STATUS_CHARS_MAX);
    }

    /** Uses Netty's epoll library, which is already loaded for the ports, as the JDK has no Unix datagram sockets. */
    private void send(String message) {
        if (!isPresent()) {
            return;
        }
        if (!Epoll.isAvailable()) {
            log.warn("systemd is not notified: no epoll library for this platform", Epoll.unavailabilityCause());
            return;
        }
        byte[] bytes = message.getBytes(StandardCharsets.UTF_8);
        ByteBuffer buffer = ByteBuffer.allocateDirect(bytes.length).put(bytes);
        Socket socket = Socket.newSocketDomainDgram();
        try {
            // Netty makes its sockets non-blocking; systemd's queue is full only when systemd itself hangs.
            int sent = socket.sendToDomainSocket(buffer, 0, bytes.length, address);
            if (sent != bytes.length) {
                log.warn("cannot send \"{}\" to systemd: its queue is full", message);
            }
        } catch (IOException e) {
            log.warn("cannot send \"{}\" to systemd: {}", message, e.toString());
        } finally {
            close(socket);
        }
    }

    private static void close(Socket socket) {
        try {
            socket.close();
        } catch (IOException e) {
            log.debug("closing the notification socket", e);
        }
    }
}
