package ringpull.jobs.content;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.name.Arrivals;
import ringpull.catalog.tag.HeldTags;
import ringpull.catalog.tag.ServedManifests;
import ringpull.cluster.records.SharedRecords;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.config.Config;
import ringpull.core.limits.Background;
import ringpull.core.limits.Periodic;
import ringpull.core.manifest.ManifestType;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.core.text.Remedy;
import ringpull.core.trace.Journal;
import ringpull.host.containerd.ContainerdBlob;
import ringpull.host.helper.HelperClient;
import ringpull.host.helper.HelperRequest;
import ringpull.host.os.Descriptor;
import ringpull.origin.Origin;
import ringpull.store.FileBlobStore;

/**
 * Adds the blobs in containerd's content store to this node's store without copying them; the root helper opens
 * containerd's directory. This makes them available to the ring. A blob that containerd pulled through the mirror is
 * then stored only once. Runs on one thread, and hashes at idle priority.
 */
public final class ContentSharing implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(ContentSharing.class);

    /** Interval between scans of containerd's content store if no change is detected. */
    private static final Duration PERIOD = Duration.ofSeconds(15);

    /** Interval for polling the modification time of containerd's blob directory. */
    private static final Duration PAUSE = Duration.ofSeconds(1);

    /** Pause before the registries are queried about a blob. */
    private static final Duration QUESTION_PAUSE = Duration.ofMillis(100);

    private static final Duration ANSWER_MAX = Duration.ofSeconds(90);
    private static final Duration STOP_WAIT = Duration.ofSeconds(3);

    private final Path helper;
    private final Config.Containerd settings;

    /** Marker file that records that the daemon has run with {@code share = "all"}. */
    private final Path sharesAll;

    private final FileBlobStore store;
    private final SourceCheck sources;
    private final ImportedNames names;
    private final Arrivals arrivals;
    private final HeldTags tags;
    private final Journal journal;
    private final Background background;
    private final Periodic timer = Periodic.platform("containerd-content");

    /** Blobs whose file in containerd's content store does not match the digest. */
    private final Set<Digest> damaged = new HashSet<>();

    /** Modification time of containerd's blob directory at the last scan. */
    private FileTime changed = FileTime.fromMillis(0);

    /** A hash of the shared blobs and their names when they were last reported. */
    private int reported;

    /** When the last scan ended; empty before the first. */
    private OptionalLong scannedNanos = OptionalLong.empty();

    private volatile String problem = "";

    private ContentSharing(
            Config config,
            FileBlobStore store,
            SharedRecords records,
            Origin registries,
            Supplier<List<String>> named,
            Supplier<List<String>> ofSite,
            Arrivals arrivals,
            HeldTags tags,
            Journal journal,
            Background background) {
        this.arrivals = arrivals;
        this.tags = tags;
        this.helper = config.helper().socket();
        this.settings = config.containerd();
        this.sharesAll = config.node().state().resolve("containerd-shares-all");
        this.store = store;
        this.sources = new SourceCheck(registries, named, ofSite, System::nanoTime);
        this.names =
                new ImportedNames(store, store.tags(), records, config.mirror().tagStaleMax(), InstantSource.system());
        this.journal = journal;
        this.background = background;
    }

    /**
     * @param registries the registry client, which uses this node's own credentials
     * @param named the names of the configured registries
     * @param ofSite the names of the registries that have a directory in {@code certs.d}
     */
    public static ContentSharing start(
            Config config,
            FileBlobStore store,
            SharedRecords records,
            Origin registries,
            Supplier<List<String>> named,
            Supplier<List<String>> ofSite,
            Arrivals arrivals,
            HeldTags tags,
            Journal journal,
            Background background) {
        ContentSharing sharing = new ContentSharing(
                config, store, records, registries, named, ofSite, arrivals, tags, journal, background);
        sharing.timer.startNow(PAUSE, sharing::poll);
        return sharing;
    }

    /**
     * Returns why sharing fails, if it does. Nothing is reported if the configuration has no {@code [containerd]}
     * table, because such a host may have neither the helper nor containerd.
     */
    public List<Problem> problems() {
        String now = problem;
        return now.isEmpty() || !settings.written()
                ? List.of()
                : List.of(new Problem(ProblemType.CONTAINERD_SHARING, now));
    }

    /** Scans when containerd has added or removed a blob, and at least once per {@link #PERIOD}. */
    private void poll() throws InterruptedException {
        if (scannedNanos.isEmpty()) {
            forgetWhatIsNotShared();
        }
        if (settings.share() == Config.Sharing.OFF) {
            timer.stop();
        } else if (scannedNanos.isEmpty()
                || !changed.equals(lastChange())
                || System.nanoTime() - scannedNanos.getAsLong() >= PERIOD.toNanos()) {
            rescan();
            scannedNanos = OptionalLong.of(System.nanoTime());
        }
    }

    private FileTime lastChange() {
        try {
            return Files.getLastModifiedTime(store.containerdFolder());
        } catch (IOException e) {
            return changed; // the directory is not accessible
        }
    }

    /**
     * Stops sharing containerd's blobs if sharing is off, or is no longer set to "all". With "known", later scans add
     * back the blobs that pass the {@link SourceCheck}.
     */
    private void forgetWhatIsNotShared() {
        try {
            if (settings.share() == Config.Sharing.ALL) {
                Files.writeString(sharesAll, "");
            } else if (settings.share() == Config.Sharing.OFF || Files.exists(sharesAll)) {
                store.forgetContainerdFiles();
                Files.deleteIfExists(sharesAll);
            }
        } catch (IOException e) {
            log.warn("cannot stop sharing containerd's blobs: {}", e.toString());
        }
    }

    private void remove(Digest digest) {
        try {
            store.remove(digest);
        } catch (IOException e) {
            log.warn("cannot stop sharing {}: {}", digest, e.toString());
        }
    }

    private void rescan() throws InterruptedException {
        String found = "";
        try {
            if (!Files.exists(helper)) {
                throw new IOException("there is no " + helper + ": " + Remedy.START_HELPER);
            }
            share();
        } catch (IOException | RuntimeException e) {
            if (Thread.currentThread().isInterrupted()) {
                throw new InterruptedException("the daemon is stopping");
            }
            found = "containerd's images are not shared: " + e.getMessage();
        }
        if (!found.equals(problem)) {
            problem = found;
            log.debug("{}", found);
        }
    }

    /** Gives the store access to containerd's blob directory, and lists the blobs in the configured namespaces. */
    private Map<Digest, ContainerdBlob> held() throws IOException {
        try (HelperClient client = HelperClient.connect(helper)) {
            Optional<Descriptor> folder = client.ask(new HelperRequest.Blobs(), ANSWER_MAX);
            if (folder.isPresent()) {
                store.openContainerdFolder(folder.get());
            }
            changed = lastChange();
            Map<Digest, ContainerdBlob> held = new HashMap<>();
            for (String namespace : settings.namespaces()) {
                for (ContainerdBlob blob : client.ask(new HelperRequest.Contents(namespace), ANSWER_MAX)) {
                    held.merge(blob.digest(), blob, ContainerdBlob::and);
                }
            }
            return held;
        }
    }

    private void share() throws IOException, InterruptedException {
        Map<Digest, ContainerdBlob> held = held();
        sources.keep(held.keySet());
        damaged.retainAll(held.keySet());
        Set<Digest> shared = new HashSet<>(store.held());
        shared.stream().filter(digest -> !held.containsKey(digest)).forEach(this::remove);
        List<ContainerdBlob> others = held.values().stream()
                .filter(blob -> !shared.contains(blob.digest()) && !damaged.contains(blob.digest()))
                .sorted(Comparator.comparingLong(ContainerdBlob::sizeBytes))
                .toList();
        boolean isPaused = background.isPaused(); // blobs that are already shared stay available
        for (ContainerdBlob blob : others) {
            if (!isPaused && mayBeShared(blob)) {
                take(blob);
            }
        }
        Set<ContainerdBlob> here = held.values().stream().filter(this::isHere).collect(Collectors.toSet());
        report(here);
        if (settings.share() == Config.Sharing.ALL) {
            here.forEach(names::note);
        }
        if (!isPaused) {
            tags.renew(pulledTags(here));
        }
    }

    private static Map<ImageName, Digest> pulledTags(Set<ContainerdBlob> blobs) {
        Map<ImageName, Digest> tags = new HashMap<>();
        for (ContainerdBlob blob : blobs) {
            names(blob).stream()
                    .filter(name -> !blob.sources().isEmpty() && ImageName.isTag(name.reference()))
                    .forEach(tag -> tags.put(tag, blob.digest()));
        }
        return tags;
    }

    private static List<ImageName> names(ContainerdBlob blob) {
        List<ImageName> names = new ArrayList<>();
        for (String name : blob.names()) {
            try {
                names.add(ImageName.parse(name));
            } catch (IllegalArgumentException e) {
                // containerd also names an image by its ID.
            }
        }
        return names;
    }

    /** Reports the names of containerd's images, if anything has changed. */
    private void report(Set<ContainerdBlob> shared) {
        if (reported == shared.hashCode()) {
            return;
        }
        reported = shared.hashCode();
        for (ContainerdBlob blob : shared) {
            names(blob).forEach(name -> arrivals.image(name, blob.digest()));
        }
    }

    private boolean mayBeShared(ContainerdBlob blob) {
        return settings.share() == Config.Sharing.ALL || isHere(blob) || sources.isOpen(blob);
    }

    private boolean isHere(ContainerdBlob blob) {
        return store.find(blob.digest()).isPresent();
    }

    private void take(ContainerdBlob blob) throws IOException, InterruptedException {
        Digest digest = blob.digest();
        try {
            boolean wasHere = isHere(blob);
            Set<String> verified = Set.of();
            if (!wasHere && settings.share() == Config.Sharing.KNOWN) {
                timer.pause(QUESTION_PAUSE);
                verified = sources.verified(blob, store.containerdFolder().resolve(digest.hex()));
                if (verified.isEmpty()) {
                    return;
                }
            }
            if (blob.manifest()) {
                verified.forEach(source -> Source.ofWire(source)
                        .ifPresent(repository -> ServedManifests.record(store.tags(), repository, digest)));
            }
            if (store.adoptContainerdFile(digest, verified, ManifestType::of)) {
                String what = wasHere
                        ? "the store's copy was replaced by containerd's file"
                        : "shared from containerd's content store";
                journal.note(digest, "linked", "", 0, what);
            }
        } catch (NoSuchFileException e) {
            log.debug("containerd has just removed {}", digest);
        } catch (DigestMismatch e) {
            damaged.add(digest);
            log.warn("containerd's file of {} does not match its digest, and is not shared: check the disk", digest);
        }
    }

    /** Stops the thread and waits up to {@link #STOP_WAIT} for it to exit, so that it does not use a closed store. */
    @Override
    public void close() {
        timer.close();
        if (!timer.awaitEnd(STOP_WAIT)) {
            log.warn("a read from containerd's content store has not finished at shutdown: check the disk");
        }
    }
}
