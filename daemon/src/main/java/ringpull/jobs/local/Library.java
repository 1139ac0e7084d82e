package ringpull.jobs.local;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.manifest.ManifestType;
import ringpull.core.trace.Journal;
import ringpull.host.os.IdlePriority;
import ringpull.jobs.local.KnownFiles.Known;
import ringpull.store.FileBlobStore;
import ringpull.store.LibraryBlobs;

/**
 * Makes the files of the folders that the configuration names blobs of this node, as long as they are there and stay as they are.
 * Each is hashed once, on one thread at idle priority. What is served shares the file's blocks, so nothing that is written to the
 * file reaches anybody; to look every few seconds is only to let go of what is not there any more.
 */
public final class Library implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(Library.class);
    private static final Duration PERIOD = Duration.ofSeconds(5);
    private static final long SAVE_NANOS = Duration.ofMinutes(1).toNanos();
    private static final Duration STOP_WAIT = Duration.ofSeconds(3);

    private final List<Path> folders;
    private final FileBlobStore store;
    private final LibraryBlobs blobs;
    private final Journal journal;
    private final Path state;
    private final Duration period;
    private final KnownFiles record;
    private final CountDownLatch stopped = new CountDownLatch(1);
    private final Thread thread = Thread.ofPlatform().daemon().name("library").unstarted(this::run);

    /** Files that may still be written to, as they were at the last look. */
    private Map<Path, String> fresh = new HashMap<>();

    private volatile String problem = "";

    private Library(Config config, FileBlobStore store, Journal journal, Duration period) {
        this.period = period;
        this.folders = config.libraries();
        this.store = store;
        this.journal = journal;
        this.blobs = store.library();
        this.state = config.node().state();
        this.record = new KnownFiles(state.resolve("library-files"));
    }

    public static Library start(Config config, FileBlobStore store, Journal journal) {
        return start(config, store, journal, PERIOD);
    }

    /** As above, with another time between two looks. */
    static Library start(Config config, FileBlobStore store, Journal journal, Duration period) {
        Library library = new Library(config, store, journal, period);
        library.thread.start();
        return library;
    }

    /** Why some files are not the ring's. */
    public List<String> problems() {
        String now = problem;
        return now.isEmpty() ? List.of() : List.of(now);
    }

    private void run() {
        try {
            IdlePriority.take();
            Map<Path, Known> known = record.read();
            do {
                look(known);
            } while (!folders.isEmpty() && !stopped.await(period.toMillis(), TimeUnit.MILLISECONDS));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (IOException | RuntimeException e) {
            problem = "[[library]]: what changes there is not seen any more: " + e.getMessage();
            log.error("the libraries are not looked at any more", e);
        }
    }

    private void look(Map<Path, Known> known) throws IOException {
        FolderLook look = new FolderLook(state);
        folders.forEach(look::at);
        Map<Path, String> found = look.stamps();
        boolean changed = known.entrySet()
                .removeIf(file -> !file.getValue().stamp().equals(found.get(file.getKey()))
                        || store.find(file.getValue().digest()).isEmpty());
        Set<Digest> gone = new HashSet<>(blobs.list());
        known.values().forEach(file -> gone.remove(file.digest()));
        for (Digest digest : gone) {
            blobs.drop(digest);
        }
        if (changed) {
            record.write(known);
        }
        Map<Path, String> others = new HashMap<>(found);
        others.keySet().removeAll(known.keySet());
        Map<Path, String> quiet = new HashMap<>(others);
        quiet.entrySet().retainAll(fresh.entrySet());
        fresh = others;
        String why = take(quiet, known);
        tell(look.problem().isEmpty() ? why : look.problem());
    }

    /** Why some are not taken in; else empty. */
    private String take(Map<Path, String> files, Map<Path, Known> known) throws IOException {
        String problems = "";
        Set<Object> unfit = new HashSet<>();
        long savedAt = System.nanoTime();
        for (Map.Entry<Path, String> entry : files.entrySet()) {
            Path file = entry.getKey();
            try {
                Object device = Files.getAttribute(file, "unix:dev");
                if (unfit.contains(device)) {
                    continue;
                }
                known.put(file, new Known(take(file, device, unfit), entry.getValue()));
            } catch (IOException e) {
                problems = problems.isEmpty() ? "[[library]]: " + sentence(file, e) : problems;
            }
            if (stopped.getCount() == 0) {
                break;
            }
            if (System.nanoTime() - savedAt > SAVE_NANOS) {
                record.write(known);
                savedAt = System.nanoTime();
            }
        }
        if (!files.isEmpty()) {
            record.write(known);
        }
        return problems;
    }

    private Digest take(Path file, Object device, Set<Object> unfit) throws IOException {
        try {
            Digest digest = blobs.take(file, _ -> goOn(), ManifestType::of);
            journal.note(digest, "library", "", 0, "shares its blocks with " + file);
            return digest;
        } catch (LibraryBlobs.NotShared e) {
            unfit.add(device); // nor any other file there
            throw e;
        }
    }

    private void goOn() throws IOException {
        if (stopped.getCount() == 0) {
            throw new IOException("the daemon stops");
        }
    }

    private String sentence(Path file, IOException why) {
        if (why instanceof LibraryBlobs.NotShared) {
            return file + " would need a second copy, since " + state + " cannot share its blocks (" + why.getMessage()
                    + "): have both on one file system, XFS or Btrfs, or use ringpull add";
        }
        return FolderLook.sentence(
                file, Files.exists(file) && !Files.isReadable(file) ? new AccessDeniedException(file.toString()) : why);
    }

    private void tell(String why) {
        if (!why.equals(problem)) {
            problem = why;
            if (!why.isEmpty()) {
                log.warn("{}", why);
            }
        }
    }

    /** Returns when it has ended, so that it does not use a store that is closed. */
    @Override
    public void close() {
        stopped.countDown();
        try {
            if (!thread.join(STOP_WAIT)) {
                log.warn("a file of a library is still being read while the daemon stops: is the disk well?");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
