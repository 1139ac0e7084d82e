package ringpull.origin.share;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;
import ringpull.core.limits.Timeouts;
import ringpull.core.text.Problem;
import ringpull.host.os.Consistency;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileStatus;
import ringpull.origin.url.RemoteFile;
import ringpull.origin.url.UrlOrigin;

/** Decides which passed descriptors are files of a {@code [[share]]}, and gives each a ticket. See docs/design/access-and-signatures.md. Thread-safe. */
public final class Shares {
    /** Longer than the step of any file system's times. */
    private static final Duration TIME_STEP_MAX = Duration.ofSeconds(2);

    private static final int RECENT_MAX = 65_536;

    private final List<Share> shares;
    private final UrlOrigin origin;
    private final InstantSource clock;
    private final Map<String, ShareFile> tickets = new ConcurrentHashMap<>();

    /** The result of {@link #settledNanos} for each recently changed version, from when it was first seen. */
    private final Map<Digest, Long> settled = Caches.map(RECENT_MAX);

    public Shares(List<Path> roots, UrlOrigin origin, InstantSource clock, Timeouts timeouts) {
        this.shares = roots.stream().map(root -> new Share(root, timeouts)).toList();
        this.origin = origin;
        this.clock = clock;
    }

    /** Begins to check all shares, and does not wait for them. */
    void probe() {
        shares.forEach(Share::probe);
    }

    /** Begins to check the shares that have this path, and returns whether there is one. */
    boolean probe(String path) {
        List<Share> above = above(path);
        above.forEach(Share::probe);
        return !above.isEmpty();
    }

    private List<Share> above(String path) {
        return shares.stream()
                .filter(share -> share.root.getNameCount() == 0 || (path + "/").startsWith(share.root + "/"))
                .toList();
    }

    List<String> paths() {
        return shares.stream().map(share -> share.root.toString()).toList();
    }

    List<Problem> pathProblems() {
        return shares.stream().flatMap(share -> share.pathProblem().stream()).toList();
    }

    /** The shares that do not answer. */
    public List<Problem> stalls() {
        return shares.stream().flatMap(share -> share.stall().stream()).toList();
    }

    boolean isEmpty() {
        return shares.isEmpty();
    }

    /**
     * Returns a ticket, which then owns the descriptor. Blocks in native code.
     *
     * @throws IOException with the reason for a refusal; the caller then closes the descriptor
     */
    String admit(Descriptor file, int uid) throws IOException {
        if (!file.isReadOnly()) {
            throw new IOException("it was not opened for reading only");
        }
        Path path = Files.readSymbolicLink(file.path());
        String device = FileStatus.device(file);
        List<Share> above = above(path.toString());
        for (Share share : above) {
            Optional<ShareMount> mount = ShareMount.find(share.root, device);
            if (mount.isPresent()) {
                Runnable returned = share.calls.begin();
                try {
                    return admit(file, uid, share, path, mount.get());
                } finally {
                    returned.run();
                }
            }
        }
        throw new IOException(
                above.isEmpty()
                        ? path + " is in no shared folder (" + roots() + "): if its file system is the same on all"
                                + " nodes, ask an administrator to add a"
                                + " [[share]] table with that real path. A"
                                + " container must mount the share at the same"
                                + " path"
                        : path + " is not on the file system that root has mounted for " + above.getFirst().root
                                + ": each file system needs its own [[share]] table, and the daemon must find it in"
                                + " /proc/self/mountinfo or /proc/1/mountinfo");
    }

    private String roots() {
        return String.join(", ", paths());
    }

    private String admit(Descriptor file, int uid, Share share, Path path, ShareMount mount) throws IOException {
        if (mount.consistency() == Consistency.NO_CTIME) {
            throw new IOException(
                    "its file system (" + mount.type() + ") has no reliable ctime, so it cannot be shared:"
                            + " copy the files with pull --to, or name the bucket itself");
        }
        FileStatus status = OpenFile.status(file, path);
        if (!status.isRegular()) {
            throw new IOException("it is not a regular file");
        }
        if (status.isEncrypted()) {
            throw new IOException("it is encrypted, so opening it does not prove the right to its content: use cp");
        }
        Digest version = ShareFile.version(share.root, mount, path, status);
        Instant now = clock.instant();
        boolean isRecent = status.isRecent(now);
        long settledNanos = isRecent ? settledNanos(version, status.changed(), now) : System.nanoTime();
        String ticket = UUID.randomUUID().toString();
        tickets.put(
                ticket,
                new ShareFile(
                        new OpenFile(file, share, share.threads(uid), path, status, mount.consistency()),
                        version,
                        isRecent,
                        settledNanos,
                        origin));
        return ticket;
    }

    /** The {@link System#nanoTime} from which any change gives a recently changed file another ctime. */
    private long settledNanos(Digest version, Instant changed, Instant now) throws IOException {
        long nowNanos = System.nanoTime();
        Duration age = Duration.between(changed, now);
        if (age.plus(FileStatus.SETTLED).isNegative()) {
            throw new IOException("its time of change is in the future (" + changed
                    + "): synchronize the clocks of the nodes and the server, and write the file again");
        }
        // Lustre keeps the latest of all writers' times, so it would hide changes until then.
        long aheadNanos = Math.max(0, -age.toNanos());
        long settledNanos = nowNanos + aheadNanos + TIME_STEP_MAX.toNanos();
        return Objects.requireNonNullElse(settled.putIfAbsent(version, settledNanos), settledNanos);
    }

    /** Ends a ticket unless it was taken. Blocks, so that a user who may not pull occupies no further thread. */
    void cancel(String ticket) {
        Optional.ofNullable(tickets.remove(ticket)).ifPresent(ShareFile::closeUnused);
    }

    /** Returns a ticket's file, once. The caller closes it. */
    public Optional<RemoteFile> take(String ticket) {
        return Optional.ofNullable(tickets.remove(ticket));
    }
}
