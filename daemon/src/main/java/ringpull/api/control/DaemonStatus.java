package ringpull.api.control;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.jobs.prefetch.Prefetched;
import ringpull.v1.StatusReply;

/**
 * The daemon's own state. The control service adds the figures of the store and the ring.
 *
 * @param version the program's version
 * @param readySince the wall-clock time when the daemon began to serve
 * @param ports where it listens
 * @param sinceLastClientRequest how long ago a client last asked the mirror; empty: none has since the start
 * @param sinceLastContainerdRequest the same for containerd's requests for images
 * @param sinceLastVerifierRequest the same for containerd's image verifier
 * @param hasher the SHA-256 implementation
 * @param transports the bytes received from members in the last hour, by transport
 * @param problems descriptions of the current problems and their remedies; empty if there are none
 * @param prefetched the state of each {@code [prefetch]} entry
 * @param downloads those that are running
 * @param unpacker empty if it is switched off
 */
public record DaemonStatus(
        String version,
        Instant readySince,
        List<Port> ports,
        Optional<Duration> sinceLastClientRequest,
        Optional<Duration> sinceLastContainerdRequest,
        Optional<Duration> sinceLastVerifierRequest,
        String hasher,
        Map<String, Long> transports,
        List<String> problems,
        List<Prefetched> prefetched,
        List<StatusReply.Download> downloads,
        Optional<StatusReply.Unpacker> unpacker) {
    public DaemonStatus {
        prefetched = List.copyOf(prefetched);
        ports = List.copyOf(ports);
        downloads = List.copyOf(downloads);
        problems = List.copyOf(problems);
    }

    /**
     * @param name {@code mirror}, {@code control}, {@code data} or {@code metrics}
     * @param address {@code host:port}
     */
    public record Port(String name, String address) {}
}
