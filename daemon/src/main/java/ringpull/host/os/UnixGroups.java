package ringpull.host.os;

import java.io.IOException;
import java.util.Arrays;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Looks up groups by name, and the groups of a socket's client. */
public final class UnixGroups {
    private static final int SO_PEERGROUPS = 59;

    /** The offset of {@code gr_gid} in {@code struct group} on 64-bit Linux. */
    private static final int GID_OFFSET = 16;

    private UnixGroups() {}

    /** Returns the ID of a group that is given by its name or number. May block on a directory service. */
    public static synchronized Optional<Integer> find(String group) {
        if (group.matches("\\d{1,10}") && Long.parseLong(group) < 1L << Integer.SIZE) {
            return Optional.of(Integer.parseUnsignedInt(group));
        }
        return Optional.ofNullable(Libc.LIBC.getgrnam(group)).map(entry -> entry.getInt(GID_OFFSET));
    }

    /** Returns the supplementary groups that the client of a Unix socket had when it connected (SO_PEERGROUPS). Does not block. */
    public static Set<Integer> ofPeer(int socket) throws IOException {
        int[] length = {0};
        // The first call fails if there are groups, and reports their size.
        var _ = Libc.LIBC.getsockopt(socket, Libc.SOL_SOCKET, SO_PEERGROUPS, new int[1], length);
        int[] groups = new int[length[0] / Integer.BYTES + 1];
        if (Libc.LIBC.getsockopt(socket, Libc.SOL_SOCKET, SO_PEERGROUPS, groups, length) != 0) {
            throw Errno.failure("cannot read the groups of the client");
        }
        return Arrays.stream(groups, 0, length[0] / Integer.BYTES).boxed().collect(Collectors.toSet());
    }
}
