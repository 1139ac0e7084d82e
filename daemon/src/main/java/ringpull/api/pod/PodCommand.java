package ringpull.api.pod;

import static ringpull.api.pod.Rights.denied;

import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.api.pod.Namespace.Size;
import ringpull.api.pod.Namespace.Version;
import ringpull.catalog.publish.ManifestContents;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.limits.Caches;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.ManifestJson;
import ringpull.store.BlobStore;
import ringpull.v1.Contents;
import ringpull.v1.FetchRequest;
import ringpull.v1.ListRequest;
import ringpull.v1.PublishRequest;
import ringpull.v1.RemoveRequest;
import ringpull.v1.ResolveRequest;
import ringpull.v1.VersionsRequest;

/**
 * Checks the requests of one connection from a Pod. Each method throws a refusal, or returns the request for the service. Thread-safe.
 *
 * <p>A digest is the right to read a blob, and a list can name any digest. So a version is accepted only if the Pod has added all of
 * its blobs, or has resolved it from a name that its namespace may read.
 */
final class PodCommand implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(PodCommand.class);

    /** A command uses one version. */
    private static final int VERSIONS_MAX = 8;

    final Namespace namespace;
    private final String pod;
    private final PodUploads uploads;
    private final BlobStore store;

    /** The versions of the names that this connection has resolved: by {@code NAME@VERSION}, and by the id for their download. */
    private final Map<String, String> resolved = Caches.map(VERSIONS_MAX);

    private final Map<String, String> downloads = Caches.map(VERSIONS_MAX);

    private final Set<Version> reserved = ConcurrentHashMap.newKeySet();
    private volatile boolean isClosed;

    /** @param pod with its namespace */
    PodCommand(Namespace namespace, String pod, PodUploads uploads, BlobStore store) {
        this.namespace = namespace;
        this.pod = pod;
        this.uploads = uploads;
        this.store = store;
    }

    /** The store learns neither the samples nor the size, because its answer would show which files it has. */
    PublishRequest prepare(PublishRequest request) throws IOException, InterruptedException {
        check(request);
        if (request.getRoot().isEmpty()) {
            namespace.check(new Version(request.getName(), ""), new Size(request.getSizeBytes(), 0));
            uploads.prepared.add(this);
            closeIfLate();
        } else {
            reserve(request.getName(), request.getRoot());
        }
        return request.toBuilder()
                .clearSamples()
                .setSizeBytes(Long.signum(request.getSizeBytes()))
                .setPod(pod)
                .build();
    }

    PublishRequest publish(PublishRequest request) throws IOException, InterruptedException {
        check(request);
        reserve(request.getName(), request.getRoot());
        return request.toBuilder().clearSamples().setPod(pod).build();
    }

    private void check(PublishRequest request) {
        Rights rights = namespace.rights();
        rights.checkOwn(request.getName());
        var _ = ImageName.checkPublished(request.getName());
        if (!request.getBase().isEmpty()) {
            rights.checkBase(request.getBase());
        }
        if (request.hasKeep()) {
            rights.checkKeep(request.getKeep());
        }
        rights.checkCopies(request.getCopies());
    }

    private void reserve(String name, String root) throws IOException, InterruptedException {
        Version version = new Version(name, root);
        Size size = size(contents(Digest.parse(root)));
        if (!reserved.contains(version) && reserved.size() >= VERSIONS_MAX) {
            throw denied("one connection can publish " + VERSIONS_MAX + " versions");
        }
        namespace.reserve(this, version, size, resolved.containsValue(root));
        reserved.add(version);
        closeIfLate();
    }

    /** The refusal is the same whether or not the store has the blobs. */
    private ManifestContents contents(Digest root) throws IOException {
        boolean isResolved = resolved.containsValue(root.toString());
        Predicate<Digest> mayRead = blob -> isResolved || uploads.sizeOf(blob).isPresent();
        return ManifestContents.of(blob -> mayRead.test(blob) ? read(blob) : Optional.empty(), root)
                .filter(list -> isResolved || list.parts().stream().allMatch(this::wasAdded))
                .orElseThrow(() -> denied(root + " is not a list of files that this command has added, or has resolved"
                        + " from a name. If the daemon was restarted, run the command again"));
    }

    private static Size size(ManifestContents contents) {
        Map<Digest, Long> sizes = new HashMap<>();
        contents.parts().forEach(part -> sizes.put(part.digest(), part.sizeBytes()));
        return sizes.values().stream().map(bytes -> new Size(bytes, 1)).reduce(Size.NONE, Size::plus);
    }

    private boolean wasAdded(ContentPart part) {
        return (part.sizeBytes() == 0 && part.digest().canHave(0))
                || uploads.sizeOf(part.digest()).equals(Optional.of(part.sizeBytes()));
    }

    private Optional<byte[]> read(Digest manifest) throws IOException {
        try (BlobFile file = store.inspect(manifest).orElse(null)) {
            return file == null || file.sizeBytes() > ManifestJson.BYTES_MAX
                    ? Optional.empty()
                    : Optional.of(file.read());
        }
    }

    /** A name that may be read only without a version is resolved a second time, with the version that it had. */
    ResolveRequest resolve(ResolveRequest request) {
        if (!resolved.containsKey(request.getName())) {
            namespace.rights().checkSource(request.getName());
        }
        return request;
    }

    void resolved(ResolveRequest request, Contents contents) {
        resolved.put(request.getName().replaceFirst("@.*", "") + "@" + contents.getVersion(), contents.getVersion());
        downloads.put(contents.getId(), contents.getVersion());
    }

    /** A download pins its blobs, so it must count toward the limits. */
    FetchRequest fetch(FetchRequest request) {
        String root = downloads.get(request.getId());
        if (reserved.stream().noneMatch(version -> version.root().equals(root))) {
            throw denied("a Pod can download only a version that it is about to publish");
        }
        return request;
    }

    /** Commands also list a name to find out what kind it is, so a foreign one gives an empty list instead of a refusal. */
    ListRequest list(ListRequest request) {
        Rights rights = namespace.rights();
        if (rights.prefixes().isEmpty()) {
            rights.checkOwn(request.getName());
        }
        ListRequest.Builder own = request.toBuilder().addAllPrefixes(rights.prefixes());
        return (rights.owns(request.getName()) ? own : own.clearName()).build();
    }

    VersionsRequest versions(VersionsRequest request) {
        Rights rights = namespace.rights();
        request.getNamesList().forEach(rights::checkOwn);
        String prefix = request.getPrefix();
        if (prefix.isEmpty() || rights.ownsAllBelow(prefix)) {
            return request;
        }
        // The request also has the names that the selected nodes list.
        List<String> below =
                rights.prefixes().stream().filter(own -> own.startsWith(prefix)).toList();
        return request.toBuilder()
                .setPrefix(
                        below.stream().filter(rights::ownsAllBelow).findFirst().orElse(""))
                .addAllNames(
                        below.stream().filter(own -> !rights.ownsAllBelow(own)).toList())
                .build();
    }

    RemoveRequest remove(RemoveRequest request) {
        request.getNamesList().forEach(namespace.rights()::checkOwn);
        if (!request.getDryRun()) {
            log.info("rm {}, requested by the Pod {}", request.getNamesList(), pod);
        }
        return request.toBuilder().setSparesCopies(true).build();
    }

    /** The connection may have closed during a check. */
    private void closeIfLate() {
        if (isClosed) {
            close();
        }
    }

    @Override
    public void close() {
        isClosed = true;
        uploads.prepared.remove(this);
        namespace.release(this);
    }
}
