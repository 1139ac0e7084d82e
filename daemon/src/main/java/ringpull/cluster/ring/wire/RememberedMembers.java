package ringpull.cluster.ring.wire;

import com.google.common.net.HostAndPort;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import ringpull.cluster.ring.Address;
import ringpull.cluster.ring.Keepers;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership;
import ringpull.core.blob.Digest;
import ringpull.core.files.WholeFile;
import ringpull.core.limits.FoldedLog;

/**
 * A file with the addresses of some members, through which a restarted node rejoins while its seeds are away. The first line is a hash
 * of the ring's settings, so the file is ignored once the node has left its ring or joined another. Thread-safe.
 */
public final class RememberedMembers {
    private static final FoldedLog log = FoldedLog.of(RememberedMembers.class);
    private static final int MEMBERS_MAX = 16;

    private final Path file;
    private String written = "";

    public RememberedMembers(Path file) {
        this.file = file;
    }

    /** Empty if the file is missing or damaged, or belongs to other settings. */
    public synchronized List<Address> read(String settings) {
        try {
            written = Files.readString(file);
            if (!written.startsWith(header(settings))) {
                return List.of();
            }
            return written.lines()
                    .skip(1)
                    .limit(MEMBERS_MAX)
                    .map(RememberedMembers::address)
                    .toList();
        } catch (IOException | IllegalArgumentException e) {
            return List.of();
        }
    }

    private static Address address(String line) {
        HostAndPort parts = HostAndPort.fromString(line);
        return new Address(parts.getHost(), parts.getPortOrDefault(0));
    }

    /** Saves some live members. A node that is alone keeps the earlier ones. */
    public synchronized void save(String settings, RingNode ring) {
        MemberId self = ring.self().id();
        String lines = ring.members().stream()
                .filter(state -> state.status().counts() && !state.member().id().equals(self))
                .map(Membership.MemberState::member)
                .sorted(Comparator.comparingLong(
                        member -> Keepers.score(self.hashCode(), member.id().hashCode())))
                .limit(MEMBERS_MAX)
                .map(ring::address)
                .map(address -> address + "\n")
                .collect(Collectors.joining());
        String text = header(settings) + lines;
        try {
            if (lines.isEmpty() ? !written.isEmpty() && !written.startsWith(text) : !text.equals(written)) {
                WholeFile.writeUnsynced(file, text);
                written = text;
            }
        } catch (IOException e) {
            log.warn("cannot save the list of members, so a restart will need a seed: {}", e.toString());
        }
    }

    private static String header(String settings) {
        return Digest.of(settings.getBytes(StandardCharsets.UTF_8)).hex() + "\n";
    }
}
