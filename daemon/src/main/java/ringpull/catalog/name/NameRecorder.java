package ringpull.catalog.name;

import com.google.common.base.Ascii;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import ringpull.catalog.hub.WholeModels;
import ringpull.catalog.name.NameBatch.Root;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.core.limits.FoldedLog;
import ringpull.store.BlobSummary;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.StoredBlob;

/** Turns arrivals into records of names. It works in batches behind the requests, and has no thread while nothing arrives. */
public final class NameRecorder implements Arrivals, AutoCloseable {
    private static final FoldedLog log = FoldedLog.of(NameRecorder.class);

    /** A client asks for a tag before its manifests, and for a model's files one by one. */
    private static final Duration BATCH_WAIT = Duration.ofSeconds(3);

    private static final int QUEUED_MAX = 16_384;
    private static final int MANIFESTS_MAX = 2_048;
    private static final int NAMES_PER_MANIFEST_MAX = 16;

    /** Enough for any object in S3. */
    private static final int HIDDEN_CHARS_MAX = 1_300;

    /** Each batch rewrites whole records, so the next one waits at least this many times as long as the last one took. */
    private static final int WAIT_PER_BATCH = 4;

    /** Obsolete records are removed after this many writes. */
    private static final int WRITES_PER_CLEANUP = 512;

    private static final Pattern HUB_FILE = Pattern.compile("(.+?)/resolve/([^/]+)/([^?]+).*");

    private final FileBlobStore store;
    private final InstantSource clock;
    private final Instant startedAt;
    private final BlockingQueue<Step> queue = new LinkedBlockingQueue<>(QUEUED_MAX);
    private final AtomicBoolean isScheduled = new AtomicBoolean();
    private volatile long batchNanos;

    /** The images that recently requested manifests belong to. This and the following fields are guarded by the monitor. */
    private final Map<Digest, List<Root>> images = Caches.map(MANIFESTS_MAX);

    private final Set<Root> changedImages = new LinkedHashSet<>();
    private final NameBatch batch;
    private int writes;
    private boolean hasRecovered;
    private boolean closed;

    private interface Step {
        void run() throws IOException;
    }

    private NameRecorder(FileBlobStore store, InstantSource clock) {
        this.store = store;
        this.clock = clock;
        startedAt = clock.instant();
        batch = new NameBatch(store, clock);
    }

    /** Must be called before anything is downloaded or added. */
    public static NameRecorder start(FileBlobStore store, InstantSource clock) {
        return new NameRecorder(store, clock);
    }

    private void enqueue(Step step) {
        if (!queue.offer(step)) {
            log.warn("more than {} names are waiting to be recorded; some content will have no name", QUEUED_MAX);
        }
        if (isScheduled.compareAndSet(false, true)) {
            long waitNanos = Math.max(BATCH_WAIT.toNanos(), WAIT_PER_BATCH * batchNanos);
            CompletableFuture.delayedExecutor(waitNanos, TimeUnit.NANOSECONDS, Thread::startVirtualThread)
                    .execute(this::flushOrLog);
        }
    }

    @Override
    public void image(ImageName name, Digest manifest) {
        enqueue(() -> note(
                new Root(name.recordedName(), name.source(), manifest),
                name.isPublished() || ImageName.isTag(name.reference())));
    }

    /**
     * Names the files that were added from this path, and returns when they and their name are on disk.
     *
     * @param root the manifest that lists them
     */
    public void added(String path, Digest root) throws IOException {
        store.sync(List.of(root));
        List<NamedContent.Part> parts = new StoredParts(store, Source.RING_ONLY, root).parts();
        if (!parts.isEmpty()) {
            store.names()
                    .recordDurably(
                            new NamedContent(path, NamedContent.Kind.FILES, root.toString(), parts, clock.instant()));
        }
    }

    /** A manifest that is requested by its digest gets a name of its own only if no known image of that source contains it. */
    private void note(Root root, boolean isNamed) throws IOException {
        List<Root> known = images.getOrDefault(root.digest(), List.of()).stream()
                .filter(image -> image.source().equals(root.source()))
                .toList();
        for (Root image : isNamed || known.isEmpty() ? List.of(root) : known) {
            if (changedImages.add(image)) {
                new StoredParts(store, image.source(), image.digest())
                        .manifests()
                        .forEach(manifest -> remember(manifest, image));
            }
        }
    }

    private void remember(Digest manifest, Root image) {
        images.put(
                manifest,
                Stream.concat(Stream.of(image), images.getOrDefault(manifest, List.of()).stream())
                        .distinct()
                        .limit(NAMES_PER_MANIFEST_MAX)
                        .toList());
    }

    @Override
    public void served(Source source, Digest digest, long sizeBytes) {
        if (source instanceof Source.Hub) {
            enqueue(() -> batch.addFile(source, digest, sizeBytes));
        }
    }

    static Optional<Matcher> hubFile(Source source) {
        return source instanceof Source.Hub(String path)
                ? Optional.of(HUB_FILE.matcher(path)).filter(Matcher::matches)
                : Optional.empty();
    }

    /** The part for a model's file, with the path that its source names. */
    public static NamedContent.Part filePart(Source from, Digest digest, long sizeBytes) {
        Source source = from instanceof Grant grant ? grant.from() : from;
        String path = hubFile(source).map(file -> file.group(3)).orElse("");
        try {
            path = URLDecoder.decode(path.replace("+", "%2B"), StandardCharsets.UTF_8);
        } catch (IllegalArgumentException e) {
            // A percent sign that begins no escape stays as it is.
        }
        return new NamedContent.Part(digest, sizeBytes, path, source);
    }

    @Override
    public void model(String name, String commit, List<NamedContent.Part> parts, boolean isWhole) {
        NameBatch.Key key = new NameBatch.Key(NamePattern.recorded(name), NamedContent.Kind.MODEL, commit);
        enqueue(() -> {
            parts.forEach(part -> batch.add(key, part));
            if (isWhole) {
                batch.add(key, WholeModels.MARK);
            }
        });
    }

    @Override
    public void url(String url, Digest digest, long sizeBytes) {
        file(NamePattern.recorded(url), NamedContent.Kind.URL, digest, sizeBytes);
    }

    @Override
    public void hidden(String url, Digest digest, long sizeBytes) {
        // A user who knows the digest of an added file must not get it removed with a bucket.
        if (store.find(digest)
                .filter(blob -> blob.sources().contains(StoredBlob.ADDED))
                .isEmpty()) {
            file(
                    Ascii.truncate(NamePattern.recorded(url), HIDDEN_CHARS_MAX, ""),
                    NamedContent.Kind.HIDDEN,
                    digest,
                    sizeBytes);
        }
    }

    /** Not queued, because nothing else tells the URL of a blob after a crash. */
    private void file(String name, NamedContent.Kind kind, Digest digest, long sizeBytes) {
        List<NamedContent.Part> parts = List.of(new NamedContent.Part(digest, sizeBytes, "", Source.RING_ONLY));
        try {
            store.names().record(new NamedContent(name, kind, digest.toString(), parts, clock.instant()));
        } catch (IOException e) {
            log.warn("cannot record the names of new content: {}", e.toString());
        }
        enqueue(() -> writes++);
    }

    /** Not queued, because the names of its files may have filled the queue. */
    @Override
    public synchronized void folder(NamedContent content) {
        content.parts()
                .forEach(part -> batch.add(new NameBatch.Key(content.name(), content.kind(), content.version()), part));
        flushOrLog();
    }

    @Override
    public void record() {
        flushOrLog();
    }

    /** Reads this node's content, including all that has arrived until now. */
    public synchronized Holdings holdings() throws IOException {
        flushOrLog();
        Holdings holdings = new Holdings(store);
        if (!hasRecovered) {
            hasRecovered = true;
            // A crash may have lost names. Files that were added since then get theirs from the command, which may
            // still run.
            Stream<BlobSummary> lost = holdings.unnamed()
                    .filter(blob -> blob.lastUse().isBefore(startedAt)
                            || store.find(blob.digest()).stream()
                                    .noneMatch(found -> found.sources().contains(StoredBlob.ADDED)));
            if (DerivedNames.record(store, clock, lost) > 0) {
                holdings = new Holdings(store);
            }
        }
        return holdings;
    }

    private synchronized void flushOrLog() {
        isScheduled.set(false);
        try {
            if (!closed) {
                long start = System.nanoTime();
                flush();
                batchNanos = System.nanoTime() - start;
            }
        } catch (IOException | UncheckedIOException e) {
            log.warn("cannot record the names of new content: {}", e.toString());
        }
    }

    private void flush() throws IOException {
        try {
            for (int left = queue.size(); left > 0; left--) {
                queue.remove().run();
            }
            for (Root root : changedImages) {
                new StoredParts(store, root.source(), root.digest())
                        .parts()
                        .forEach(part -> batch.add(root.key(), part));
            }
        } finally {
            changedImages.clear();
        }
        writes += batch.write();
        if (writes >= WRITES_PER_CLEANUP) {
            writes = 0;
            Holdings holdings = new Holdings(store);
            holdings.forgetObsolete(clock.instant());
            writes = -holdings.size() / 2; // a cleanup reads every record, so the next one waits in proportion
        }
    }

    @Override
    public synchronized void close() {
        flushOrLog();
        closed = true;
    }
}
