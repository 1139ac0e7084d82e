package ringpull.api.control;

import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.FutureTask;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.resolve.Catalog;
import ringpull.catalog.url.FileDoesNotFit;
import ringpull.cluster.records.BuildTurn;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Source;
import ringpull.core.limits.ClientShare;
import ringpull.core.limits.Pools;
import ringpull.core.limits.Tasks;
import ringpull.core.manifest.ContentPart;
import ringpull.origin.OriginException;
import ringpull.origin.url.RemoteFile;
import ringpull.origin.url.UrlNames;
import ringpull.origin.url.WebFile;
import ringpull.store.StoreFull;
import ringpull.v1.Contents;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;

/**
 * Resolves and downloads many small objects of a bucket in one call. Used once.
 *
 * <p>Each object costs its server one request. If no member has it, that request reads it. Otherwise it only checks that the caller may
 * read this version, and the objects then come from a member together.
 */
final class ObjectBatch {
    static final int OBJECTS_MAX = 256;

    private static final Logger log = LoggerFactory.getLogger(ObjectBatch.class);

    private final ControlServer.Sources sources;
    private final ContentCall content;
    private final PullCall events;
    private final Turns turns;
    private final Queue<WebFile> opened = new ConcurrentLinkedQueue<>();

    /** The objects that the ring has. */
    private final Queue<Held> held = new ConcurrentLinkedQueue<>();

    private record Held(int index, ResolveRequest request, WebFile file, ContentPart blob, Source source) {}

    private interface Work<T> {
        void run(T item) throws PullFailed, FileDoesNotFit, OriginException, IOException, InterruptedException;
    }

    /** @param turns each object takes one while it is worked on */
    ObjectBatch(ControlServer.Sources sources, ContentCall content, PullCall events, Turns turns) {
        this.sources = sources;
        this.content = content;
        this.events = events;
        this.turns = turns;
    }

    /** Ends the call. */
    void run(List<ResolveRequest> objects) throws PullFailed, InterruptedException {
        if (objects.size() > OBJECTS_MAX || !objects.stream().allMatch(ObjectBatch::isValid)) {
            throw new PullFailed(
                    Reason.NAME_INVALID,
                    "a batch has up to " + OBJECTS_MAX + " small objects with their URLs, and is not for Pods");
        }
        try {
            forEach(IntStream.range(0, objects.size()).boxed().toList(), index -> begin(index, objects.get(index)));
            Map<Digest, PartProgress> arrived = fromMembers();
            forEach(
                    List.copyOf(held),
                    object -> end(object, Optional.ofNullable(arrived.remove(object.blob.digest()))));
        } finally {
            opened.forEach(WebFile::close);
        }
        events.finish("", "", 0, "");
    }

    private static boolean isValid(ResolveRequest object) {
        long sizeBytes = object.getListedVersion().getSizeBytes();
        return !object.getUrl().isEmpty()
                && !object.hasTenantDockerConfig()
                && object.getTenantNamespace().isEmpty()
                && sizeBytes >= 0
                && sizeBytes <= Chunk.SIZE_BYTES;
    }

    private <T> void forEach(List<T> items, Work<T> work) throws InterruptedException {
        var _ = Tasks.results(
                Tasks.inParallel(
                        "objects", Pools.SMALL_FILES_AT_ONCE, items, item -> asCaller(() -> attempt(item, work))),
                e -> new IllegalStateException("internal error in a batch of objects", e));
    }

    /** The task counts against the limits of the user who has called. */
    private static Callable<Boolean> asCaller(Callable<Boolean> work) {
        FutureTask<Boolean> task = new FutureTask<>(work);
        Runnable limited = ClientShare.inherit(task);
        return () -> {
            limited.run();
            return task.get();
        };
    }

    private <T> boolean attempt(T item, Work<T> work) throws InterruptedException {
        Object owner = new Object();
        var _ = turns.await(owner, _ -> {}, () -> true);
        try {
            work.run(item);
            return true;
        } catch (PullFailed | FileDoesNotFit | OriginException | IOException e) {
            log.debug("an object is left to a pull of its own", e);
            return false;
        } finally {
            turns.end(owner);
        }
    }

    private void begin(int index, ResolveRequest request)
            throws PullFailed, FileDoesNotFit, OriginException, IOException, InterruptedException {
        var _ = Catalog.parsed(() -> UrlNames.latest(request.getName()));
        WebFile file = content.resolveObject(request);
        opened.add(file);
        if (!request.getDigest().isEmpty()) {
            Digest given = Catalog.parsed(() -> Digest.parse(request.getDigest()));
            report(
                    index,
                    Optional.empty(),
                    content.pullObject(file, request.getName(), Optional.of(given), Optional.empty()));
            return;
        }
        Contents.UrlVersion listed = request.getListedVersion();
        try (BuildTurn turn = request.hasListedVersion()
                ? sources.urls()
                        .readFirst(file, new RemoteFile.Version(listed.getSizeBytes(), listed.getValidator()))
                        .orElse(null)
                : null) {
            RemoteFile.Version version = file.version();
            Optional<Digest> blob = turn == null ? sources.urls().held(file) : Optional.empty();
            if (blob.isPresent()) {
                held.add(new Held(
                        index, request, file, ContentPart.file(blob.get(), version.sizeBytes()), file.name(version)));
            } else {
                report(
                        index,
                        Optional.of(version),
                        content.pullObject(file, request.getName(), Optional.empty(), Optional.empty()));
                file.close(); // releases its bytes
            }
        }
    }

    /** Returns the downloads that have succeeded. */
    private Map<Digest, PartProgress> fromMembers() throws InterruptedException {
        Map<ContentPart, Source> missing = new LinkedHashMap<>();
        held.stream()
                .filter(object -> sources.store().summary(object.blob.digest()).isEmpty())
                .forEach(object -> missing.put(object.blob, object.source));
        Map<Digest, PartProgress> arrived = new ConcurrentHashMap<>();
        try {
            content.pullFromMembers(missing).stream()
                    .filter(end -> end.state() == PartProgress.State.DONE)
                    .forEach(end -> arrived.put(end.part().digest(), end));
        } catch (StoreFull e) {
            // Those that fit are downloaded one by one.
        }
        return arrived;
    }

    private void end(Held object, Optional<PartProgress> arrived)
            throws FileDoesNotFit, OriginException, IOException, InterruptedException {
        PartProgress end = content.pullObject(
                object.file,
                object.request.getName(),
                Optional.of(object.blob.digest().content()),
                arrived);
        if (!object.file.isPrivate()) { // the pull has recorded a private one
            var _ = sources.urls().recorded(object.file, ContentPulls.pulledFile(end));
        }
        report(object.index, Optional.of(object.file.version()), end);
    }

    private void report(int index, Optional<RemoteFile.Version> version, PartProgress end) {
        if (end.state() != PartProgress.State.FAILED) {
            ImagePullEvent.StoredObject.Builder object =
                    ImagePullEvent.StoredObject.newBuilder().setIndex(index);
            version.ifPresent(sent ->
                    object.getVersionBuilder().setSizeBytes(sent.sizeBytes()).setValidator(sent.validator()));
            events.stored(object, end);
        }
    }
}
