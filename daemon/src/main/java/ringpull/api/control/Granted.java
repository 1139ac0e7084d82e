package ringpull.api.control;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.resolve.Catalog;
import ringpull.catalog.resolve.Permit;
import ringpull.catalog.resolve.Resolved;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.core.manifest.ContentPart;
import ringpull.v1.ResolveRequest;

/**
 * What the names that a command has resolved consist of. It can fetch and read nothing else. This belongs to the command's connection,
 * because the sources of private content hold that command's credentials. Thread-safe.
 */
final class Granted implements AutoCloseable {
    /** An artifact may name further ones, so the layers of earlier names are kept. */
    private static final int LAYERS_MAX = 1 << 19;

    /** Limit of names that are resolved and not yet fetched. A mount has up to nineteen. */
    static final int NAMES_MAX = 32;

    private static final int ENTRY_BYTES = 256;

    private final Map<Layer, Blob> layers = Caches.map(LAYERS_MAX);
    private volatile Map<Digest, Blob> files = Map.of();

    /** The manifests and layers that this connection may read, under their names in the store. */
    private final Map<Digest, Permitted> readable = Caches.map(LAYERS_MAX);

    /** By id, the oldest first. This and the next two are guarded by the monitor. */
    private final SequencedMap<String, Name> names = new LinkedHashMap<>();

    private boolean closed;
    private long artifactBytes;

    /** The namespace of the Pod that this connection mounts a volume for; empty for a command. */
    volatile String namespace = "";

    /** The downloads that were needed to resolve a name, until the command is told of them. */
    final Map<Digest, PartProgress> unreported = Caches.map(LAYERS_MAX);

    final PassedListing listing = new PassedListing();

    /** @param call the call that is asked for a new URL */
    record Name(Resolved resolved, ResolveRequest request, AtomicReference<PullCall> call) {}

    /**
     * @param part of a listed file, has its name in the store as its digest
     * @param ofTenant present if the registry must grant the blob to the caller's own credentials first
     */
    record Blob(ContentPart part, Source source, Optional<Resolved.Artifact> ofTenant) {}

    private record Permitted(ContentPart stored, Permit permit) {}

    private record Layer(Source repository, Digest digest) {}

    /** Keeps a name open until it is taken, and returns its id. No connection to a restarted daemon has the same id. */
    synchronized String add(Name name) {
        String id = UUID.randomUUID().toString();
        names.put(id, name);
        keepAtMost(closed ? 0 : NAMES_MAX);
        return id;
    }

    synchronized Optional<Name> find(String id) {
        return Optional.ofNullable(names.get(id));
    }

    /** The caller closes the name's content. */
    synchronized Name take(String id) throws PullFailed {
        return Optional.ofNullable(names.remove(id)).orElseThrow(() -> forbidden("the request"));
    }

    synchronized void addLayers(Resolved.Artifact artifact, ResolveRequest request) {
        artifactBytes += requestBytes(request);
        Source repository = artifact.image().name().source();
        for (ContentPart part : artifact.image().parts()) {
            layers.put(
                    new Layer(repository, part.digest()),
                    new Blob(part, repository, artifact.tenant().map(_ -> artifact)));
        }
    }

    void replaceFiles(Map<ContentPart, Source> parts) {
        Map<Digest, Blob> listed = new HashMap<>();
        parts.forEach((part, source) -> listed.put(part.digest().content(), new Blob(part, source, Optional.empty())));
        files = listed;
    }

    /** Does nothing unless the permit has the blob. */
    void allowRead(ContentPart stored, Permit permit) {
        if (permit.has(stored.digest())) {
            readable.put(stored.digest().content(), new Permitted(stored, permit));
        }
    }

    /** Has those of these blobs that the connection may read. */
    Permit permit(Set<Digest> digests) {
        return Permit.union(digests.stream()
                .flatMap(digest -> Stream.ofNullable(readable.get(digest)))
                .map(Permitted::permit)
                .toList());
    }

    /** A blob that the connection may read, under its name in the store. */
    Optional<ContentPart> readable(Digest digest) {
        return file(digest)
                .map(Blob::part)
                .or(() -> Optional.ofNullable(readable.get(digest)).map(Permitted::stored));
    }

    /** As {@link #readable}, for a digest in a request. */
    ContentPart checkReadable(String digest) throws PullFailed {
        Digest parsed = Catalog.parsed(() -> Digest.parse(digest));
        return readable(parsed).orElseThrow(() -> forbidden(digest));
    }

    /** An estimate of the memory that this keeps. */
    synchronized long memoryBytes() {
        return artifactBytes
                + (long) (layers.size() + files.size() + readable.size() + unreported.size()) * ENTRY_BYTES
                + names.values().stream()
                        .mapToLong(name -> requestBytes(name.request())
                                + (long) name.resolved().files().size() * ENTRY_BYTES)
                        .sum();
    }

    /** What a name resolves to has copies of its request's URL and credentials. */
    private static long requestBytes(ResolveRequest request) {
        return 4L * (ENTRY_BYTES + request.getSerializedSize());
    }

    /** A file of the last list. */
    Optional<Blob> file(Digest digest) {
        return Optional.ofNullable(files.get(digest));
    }

    Blob blob(Source repository, Digest digest) throws PullFailed {
        Optional<Blob> file = repository.known().isEmpty() ? file(digest) : Optional.empty();
        return file.or(() -> Optional.ofNullable(layers.get(new Layer(repository, digest))))
                .orElseThrow(() -> forbidden(digest.toString()));
    }

    static PullFailed forbidden(String what) {
        return new PullFailed(
                Reason.FORBIDDEN,
                what
                        + " belongs to no name that this connection has resolved; if the daemon was restarted, run the"
                        + " command again");
    }

    private void keepAtMost(int count) {
        while (names.size() > count) {
            names.pollFirstEntry().getValue().resolved().close();
        }
    }

    @Override
    public synchronized void close() {
        closed = true;
        keepAtMost(0);
    }
}
