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
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.files.TextFile;
import ringpull.core.files.WholeFile;
import ringpull.core.limits.Background;
import ringpull.core.limits.Periodic;
import ringpull.core.manifest.ManifestType;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.core.trace.Journal;
import ringpull.host.os.IdlePriority;
import ringpull.store.FileBlobStore;
import ringpull.store.LibraryBlobs;

/**
 * Serves the files in the {@code [[library]]} folders as blobs, as long as they exist unchanged.
 * Each is hashed once, on one thread at idle priority. The served blob is a reflink of the file, so later writes to the
 * file never reach a client. A scan every few seconds finds new files and drops the blobs of changed or removed ones.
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
    private final Background background;
    private final KnownFiles record;
    private final Periodic scans = Periodic.platform("library");

    /** Null until the first scan reads the record. */
    private @Nullable Map<Path, Known> recorded;

    /** Files that may still be written to, with their stamps from the last scan. */
    private Map<Path, String> fresh = new HashMap<>();

    private volatile String problem = "";

    private Library(Config config, FileBlobStore store, Journal journal, Background background) {
        this.background = background;
        this.folders = config.libraries();
        this.store = store;
        this.journal = journal;
        this.blobs = store.library();
        this.state = config.node().state();
        this.record = new KnownFiles(state.resolve("library-files"));
    }

    public static Library start(Config config, FileBlobStore store, Journal journal, Background background) {
        return start(config, store, journal, background, PERIOD);
    }

    /** @param period the interval between scans */
    static Library start(Config config, FileBlobStore store, Journal journal, Background background, Duration period) {
        Library library = new Library(config, store, journal, background);
        library.scans.startNow(period, library::scan);
        return library;
    }

    /** Why some files are not shared. */
    public List<Problem> problems() {
        String now = problem;
        return now.isEmpty() ? List.of() : List.of(new Problem(ProblemType.LIBRARY, now));
    }

    private void scan() {
        try {
            if (recorded == null) {
                recorded = record.read();
            }
            if (folders.isEmpty()) {
                rescan(recorded); // drops the blobs of libraries that are no longer configured
                scans.stop();
            } else if (!background.isPaused()) {
                rescan(recorded);
            }
        } catch (IOException e) {
            problem = "[[library]]: changes are not detected: " + e.getMessage();
        }
    }

    private void rescan(Map<Path, Known> known) throws IOException {
        FolderScan folderScan = new FolderScan(state);
        Map<Path, String> found = IdlePriority.call(() -> {
            folders.forEach(folderScan::at);
            return folderScan.stamps();
        });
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
        problem = folderScan.problem().isEmpty() ? why : folderScan.problem();
    }

    /** Adds the files. Returns the first problem, or an empty string. */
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
            if (scans.isStopped()) {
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
            unfit.add(device); // no other file on that device can be shared either
            throw e;
        }
    }

    private void goOn() throws IOException {
        if (scans.isStopped()) {
            throw new IOException("the daemon is stopping");
        }
    }

    private String sentence(Path file, IOException why) {
        if (why instanceof LibraryBlobs.NotShared) {
            return file + " would need a second copy, since " + state + " cannot share its blocks (" + why.getMessage()
                    + "): put both on one XFS or Btrfs file system, or use ringpull add";
        }
        return FolderScan.sentence(
                file, Files.exists(file) && !Files.isReadable(file) ? new AccessDeniedException(file.toString()) : why);
    }

    /** Waits for the thread to end, so that it does not use a closed store. */
    @Override
    public void close() {
        scans.stop();
        if (!scans.awaitEnd(STOP_WAIT)) {
            log.warn("a library file is still being read at shutdown: check the disk");
        }
    }

    /** @param stamp of the file when it was hashed */
    private record Known(Digest digest, String stamp) {}

    /** The digests of library files, kept across restarts: a line {@code DIGEST STAMP PATH} for each. */
    private static final class KnownFiles {
        private static final int BYTES_MAX = 256 << 20;
        private static final int FIELDS = 3;

        private final Path record;

        KnownFiles(Path record) {
            this.record = record;
        }

        /** Lines that cannot be parsed are skipped, so their files are hashed again. */
        Map<Path, Known> read() throws IOException {
            Map<Path, Known> known = new HashMap<>();
            if (Files.exists(record)) {
                for (String line : TextFile.read(record, BYTES_MAX).lines().toList()) {
                    String[] fields = line.split(" ", FIELDS);
                    if (fields.length == FIELDS) {
                        Digest.tryParse(fields[0])
                                .ifPresent(digest -> known.put(Path.of(fields[2]), new Known(digest, fields[1])));
                    }
                }
            }
            return known;
        }

        void write(Map<Path, Known> known) throws IOException {
            StringBuilder text = new StringBuilder();
            known.forEach((path, file) -> {
                if (path.toString().chars().noneMatch(c -> c == '\n' || c == '\r')) {
                    text.append(file.digest())
                            .append(' ')
                            .append(file.stamp())
                            .append(' ')
                            .append(path)
                            .append('\n');
                }
            });
            WholeFile.write(record, text.toString(), _ -> {});
        }
    }
}
