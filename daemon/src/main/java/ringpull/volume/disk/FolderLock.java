package ringpull.volume.disk;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import ringpull.core.limits.Periodic;
import ringpull.host.os.Processes;
import ringpull.volume.list.Bookkeeping;

/**
 * Lets commands take turns in a folder, also on several nodes. It uses only mkdir and rmdir, because shared file systems often have no
 * locks, or locks that are local to a node.
 *
 * <p>The lock is a directory. A command creates a ticket in it, and has the lock if it then sees no other. It keeps replacing its
 * ticket with a new one. Others remove a ticket whose process has ended, or, if they cannot tell, one that stays for the timeout.
 * No clocks are compared for that. Thread-safe.
 */
final class FolderLock implements AutoCloseable {
    static final Duration TIMEOUT = Duration.ofSeconds(30);

    private static final Duration RENEWAL = Duration.ofSeconds(2);

    /** A lock that was not renewed for this long no longer protects part files. It allows for clocks that differ. */
    private static final Duration ABANDONED = Duration.ofMinutes(10);

    private static final int POLL_MILLIS_MAX = 200;
    private static final int ERRORS_MAX = 20;
    private static final String SCOPE = Bookkeeping.hash(Processes.scope());

    /** Scope, process id, start time and a random number. */
    private static final Pattern TICKET = Pattern.compile("([0-9a-f]{16})-(\\d{1,10})-(\\d+)-[0-9a-f]+");

    private final Path directory;
    private final String owner;
    private final Periodic timer = Periodic.platform("folder-lock");
    private final Thread onExit = Thread.ofPlatform().unstarted(this::release);

    /** When each ticket of another command was first seen. */
    private final Map<String, Long> seenNanos = new HashMap<>();

    /** This command's tickets that may still exist. */
    private final Set<Path> created = new HashSet<>();

    private @Nullable Path ticket;
    private long renewedNanos;

    private FolderLock(Path directory) throws IOException {
        this.directory = directory;
        long pid = Processes.self();
        owner = SCOPE + "-" + pid + "-" + Processes.startTime(pid).orElse("0") + "-";
    }

    /** @param onWait runs once, if the wait takes a while */
    static FolderLock acquire(Path directory, Duration timeout, Runnable onWait)
            throws IOException, InterruptedException {
        FolderLock lock = new FolderLock(directory);
        long beganNanos = System.nanoTime();
        boolean isReported = false;
        int errors = 0;
        while (true) {
            try {
                if (lock.tryAcquire(timeout)) {
                    break;
                }
                errors = 0;
            } catch (IOException e) {
                // The last holder may just have removed the directory, which NFS reports in several ways.
                lock.release();
                if (++errors == ERRORS_MAX) {
                    throw e;
                }
            }
            if (!isReported && errors == 0 && System.nanoTime() - beganNanos > RENEWAL.toNanos()) {
                isReported = true;
                onWait.run();
            }
            Thread.sleep(ThreadLocalRandom.current().nextInt(POLL_MILLIS_MAX));
        }
        Runtime.getRuntime().addShutdownHook(lock.onExit);
        lock.timer.start(RENEWAL, lock::renew);
        return lock;
    }

    private synchronized boolean tryAcquire(Duration timeout) throws IOException {
        try {
            RecordAccess.share(Files.createDirectory(directory));
        } catch (FileAlreadyExistsException e) {
            if (!isFree(timeout)) {
                return false;
            }
        }
        ticket = newTicket();
        if (tickets(directory).equals(List.of(String.valueOf(ticket.getFileName())))) {
            return true;
        }
        release();
        return false;
    }

    private boolean isFree(Duration timeout) throws IOException {
        List<String> others = tickets(directory);
        seenNanos.keySet().retainAll(others);
        for (String other : others) {
            long ageNanos = System.nanoTime() - seenNanos.computeIfAbsent(other, _ -> System.nanoTime());
            if (!isRunning(other).orElse(ageNanos < timeout.toNanos())) {
                Files.deleteIfExists(directory.resolve(other));
            }
        }
        return others.isEmpty();
    }

    private static List<String> tickets(Path directory) throws IOException {
        if (!Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)) {
            throw new IOException(directory.getFileName() + " is not a directory: remove it");
        }
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.map(entry -> String.valueOf(entry.getFileName()))
                    .filter(TICKET.asMatchPredicate())
                    .toList();
        } catch (UncheckedIOException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    /** Empty if the ticket's process is on another node, in another container, or of another user. */
    private static Optional<Boolean> isRunning(String ticket) {
        Matcher parts = TICKET.matcher(ticket);
        return parts.matches() && parts.group(1).equals(SCOPE)
                ? Optional.of(
                        Processes.startTime(Long.parseLong(parts.group(2))).equals(Optional.of(parts.group(3))))
                : Optional.empty();
    }

    /** Whether a command may be writing under this lock. Removes the lock if its process is known to have ended. */
    static boolean isActive(Path directory) {
        try {
            if (Files.getLastModifiedTime(directory).toMillis() < System.currentTimeMillis() - ABANDONED.toMillis()) {
                return tickets(directory).stream()
                        .anyMatch(ticket -> isRunning(ticket).orElse(false));
            }
            for (String ticket : tickets(directory)) {
                if (!isRunning(ticket).orElse(true)) {
                    Files.delete(directory.resolve(ticket));
                }
            }
            Files.delete(directory);
            return false;
        } catch (IOException e) {
            return Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS);
        }
    }

    private Path newTicket() throws IOException {
        renewedNanos = System.nanoTime();
        Path next = directory.resolve(
                owner + Long.toHexString(ThreadLocalRandom.current().nextLong()));
        created.add(Files.createDirectory(next));
        return next;
    }

    private synchronized void renew() {
        Path old = ticket;
        if (old == null) {
            return;
        }
        try {
            ticket = newTicket();
            Files.delete(old);
            created.remove(old);
        } catch (NoSuchFileException e) {
            release(); // Another command has removed the ticket.
        } catch (IOException e) {
            if (!Files.isDirectory(old)) {
                release();
            }
        }
    }

    /** Fails if this process has stalled for so long that another command took the lock. Called before each change. */
    synchronized void check() throws IOException {
        if (System.nanoTime() - renewedNanos > RENEWAL.toNanos()) {
            renew();
        }
        if (ticket == null || !Files.isDirectory(ticket)) {
            throw new IOException("another pull has taken over the folder, because this one stalled for "
                    + TIMEOUT.toSeconds() + " s: run the command again");
        }
    }

    synchronized boolean isHeldAt(Path other) {
        return ticket != null && directory.equals(other);
    }

    private synchronized void release() {
        ticket = null;
        try {
            for (Path each : List.copyOf(created)) {
                Files.deleteIfExists(each);
                created.remove(each);
            }
            Files.delete(directory);
        } catch (IOException e) {
            // Another command has a ticket in it, or has removed it.
        }
    }

    @Override
    public void close() {
        timer.stop();
        release();
        try {
            Runtime.getRuntime().removeShutdownHook(onExit);
        } catch (IllegalStateException e) {
            // The process is exiting.
        }
    }
}
