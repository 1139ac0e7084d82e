package ringpull.host.containerd;

import com.fasterxml.jackson.databind.JsonNode;
import com.google.common.collect.Streams;
import containerd.runtime.v1.ImageFsInfoRequest;
import containerd.runtime.v1.ImageServiceGrpc;
import containerd.runtime.v1.RuntimeServiceGrpc;
import containerd.runtime.v1.StatusRequest;
import containerd.services.content.v1.ContentGrpc;
import containerd.services.content.v1.Info;
import containerd.services.content.v1.InfoRequest;
import containerd.services.content.v1.ListContentRequest;
import containerd.services.content.v1.ListStatusesRequest;
import containerd.services.introspection.v1.IntrospectionGrpc;
import containerd.services.introspection.v1.PluginsRequest;
import containerd.services.leases.v1.AddResourceRequest;
import containerd.services.leases.v1.CreateRequest;
import containerd.services.leases.v1.DeleteRequest;
import containerd.services.leases.v1.LeasesGrpc;
import containerd.services.leases.v1.ListRequest;
import containerd.services.leases.v1.ListResourcesRequest;
import containerd.services.leases.v1.Resource;
import containerd.services.namespaces.v1.ListNamespacesRequest;
import containerd.services.namespaces.v1.Namespace;
import containerd.services.namespaces.v1.NamespacesGrpc;
import containerd.services.snapshots.v1.CommitSnapshotRequest;
import containerd.services.snapshots.v1.ListSnapshotsRequest;
import containerd.services.snapshots.v1.Mount;
import containerd.services.snapshots.v1.PrepareSnapshotRequest;
import containerd.services.snapshots.v1.SnapshotKey;
import containerd.services.snapshots.v1.SnapshotsGrpc;
import containerd.services.snapshots.v1.UsageResponse;
import containerd.services.version.v1.VersionGrpc;
import containerd.services.version.v1.VersionRequest;
import io.grpc.Channel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.AbstractStub;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.text.Mapper;

/** A client for containerd's overlayfs snapshotter, and for the leases that keep its snapshots. Requires root. Thread-safe. */
public final class Snapshotter implements AutoCloseable {
    private static final String OVERLAY = "overlayfs";
    private static final String PLUGIN = "io.containerd.snapshotter.v1";

    /** The label with which an image's config keeps its topmost snapshot. */
    static final String REFERENCE = "containerd.io/gc.ref.snapshot." + OVERLAY;

    /** With this label, Prepare fails if the named snapshot exists, and adds that one to the lease. */
    private static final String TARGET = "containerd.io/snapshot.ref";

    /** The compressed layer that a pull was granted, and did not download because of this snapshot. An image cannot set this label. */
    private static final String SKIPPED = "ringpull/skipped-layer";

    private static final String EXPIRY = "containerd.io/gc.expire";
    private static final int COMMITTED = 3;

    /** A major version keeps the API. Within it, the plugins and the mounts show whether snapshots can be made from outside. */
    static final Pattern SUPPORTED = Pattern.compile("v?(1\\.[67]|2\\.\\d+)(\\D.*)?");

    /** Long, because a commit measures the disk usage of its layer. */
    private static final long ANSWER_SECONDS_MAX = 120;

    private final ContainerdChannel connection;

    /** containerd runs, but its snapshots cannot be made from outside. */
    public static final class Unsupported extends IOException {
        private static final long serialVersionUID = 1;

        public Unsupported(String why) {
            super(why);
        }
    }

    public record Lease(String namespace, String id, Map<String, String> labels, Instant created) {
        /** Zero for a lease without a valid expiry. */
        public Duration lifetime() {
            try {
                return Duration.between(created, Instant.parse(labels.getOrDefault(EXPIRY, "")));
            } catch (DateTimeParseException e) {
                return Duration.ZERO;
            }
        }
    }

    /**
     * @param parent empty for a bottom layer
     * @param isCommitted false for a container's root, and for an extraction in progress
     */
    public record Snapshot(String name, String parent, boolean isCommitted) {}

    /** Fills a new snapshot. */
    public interface Filler {
        /**
         * @param folder the snapshot's empty folder
         * @param lower the folders of the layers below, topmost first
         */
        void fill(Path folder, List<Path> lower) throws IOException;
    }

    private Snapshotter(ContainerdChannel connection) {
        this.connection = connection;
    }

    /** @throws IOException if the socket does not exist or is not accessible */
    public static Snapshotter open(Path socket) throws IOException {
        return new Snapshotter(ContainerdChannel.open(socket));
    }

    /**
     * Returns the snapshotter's directory.
     *
     * @throws Unsupported for an unsupported version of containerd, or if kubelet's images or one of its runtimes use another snapshotter
     */
    public Path root() throws IOException {
        Channel channel = connection.channel();
        String version = call(() ->
                        timed(VersionGrpc.newBlockingStub(channel)).version(VersionRequest.getDefaultInstance()))
                .getVersion();
        if (!SUPPORTED.matcher(version).matches()) {
            throw new Unsupported("containerd " + version + " is not supported, only 1.6, 1.7 and 2.x");
        }
        String root = directory();
        String used = callUnless(
                        Status.Code.UNIMPLEMENTED,
                        () -> timed(ImageServiceGrpc.newBlockingStub(channel))
                                .imageFsInfo(ImageFsInfoRequest.getDefaultInstance()))
                .flatMap(info -> info.getImageFilesystemsList().stream().findFirst())
                .map(images -> images.getFsId().getMountpoint())
                .orElse(root);
        // containerd 1.6 derives this path from the snapshotter's name, even if its directory is elsewhere.
        if (!used.equals(root) && !used.endsWith(PLUGIN + "." + OVERLAY)) {
            throw new Unsupported("only the overlayfs snapshotter is supported, and CRI uses " + used);
        }
        checkRuntimes();
        return Path.of(root);
    }

    /** Returns the overlayfs snapshotter's root directory, even if a runtime has another snapshotter. */
    public String directory() throws IOException {
        return call(() -> timed(IntrospectionGrpc.newBlockingStub(connection.channel()))
                        .plugins(PluginsRequest.getDefaultInstance()))
                .getPluginsList()
                .stream()
                .filter(plugin ->
                        plugin.getType().equals(PLUGIN) && plugin.getId().equals(OVERLAY) && !plugin.hasInitErr())
                .flatMap(plugin -> Stream.ofNullable(plugin.getExportsMap().get("root")))
                .findFirst()
                .orElseThrow(() -> new Unsupported("containerd has no working overlayfs snapshotter"));
    }

    /** A runtime with its own snapshotter unpacks from the content store, which may lack the layers. */
    private void checkRuntimes() throws IOException {
        StatusRequest request = StatusRequest.newBuilder().setVerbose(true).build();
        String config = callUnless(
                        Status.Code.UNIMPLEMENTED,
                        () -> timed(RuntimeServiceGrpc.newBlockingStub(connection.channel()))
                                .status(request))
                .map(status -> status.getInfoMap().get("config"))
                .orElse("{}");
        for (Map.Entry<String, JsonNode> runtime :
                Mapper.JSON.readTree(config).at("/containerd/runtimes").properties()) {
            String snapshotter = runtime.getValue().path("snapshotter").asText();
            if (!snapshotter.isEmpty() && !snapshotter.equals(OVERLAY)) {
                throw new Unsupported("only the overlayfs snapshotter is supported, and the runtime " + runtime.getKey()
                        + " uses " + snapshotter);
            }
        }
    }

    public List<String> namespaces() throws IOException {
        return call(() -> timed(NamespacesGrpc.newBlockingStub(connection.channel()))
                        .list(ListNamespacesRequest.getDefaultInstance()))
                .getNamespacesList()
                .stream()
                .map(Namespace::getName)
                .toList();
    }

    /** Returns when containerd began to download this config; empty if it has no ingest of it. */
    public Optional<Instant> ingestStart(String namespace, Digest config) throws IOException {
        return call(() -> timed(ContentGrpc.newBlockingStub(in(namespace)))
                        .listStatuses(ListStatusesRequest.getDefaultInstance()))
                .getStatusesList()
                .stream()
                .filter(ingest -> ingest.getRef().equals(ingestName(config)))
                .map(ingest -> Instant.ofEpochSecond(ingest.getStartedAt().getSeconds()))
                .findFirst();
    }

    /** Whether a pull that began after this time has taken up the ingest of a config. An ingest keeps the start of its first pull. */
    public boolean isIngestResumed(String namespace, Digest config, Instant after) throws IOException {
        for (Lease lease : leases(namespace)) {
            if (lease.created.isAfter(after) && resources(lease, "ingests").contains(ingestName(config))) {
                return true;
            }
        }
        return false;
    }

    private static String ingestName(Digest config) {
        return "config-" + config;
    }

    /** Returns when containerd itself last began to download and extract a layer; empty if it has no unfinished snapshot of it. */
    public Optional<Instant> extractionStart(String namespace, Digest chainId) throws IOException {
        ListSnapshotsRequest request = ListSnapshotsRequest.newBuilder()
                .setSnapshotter(OVERLAY)
                .addFilters("name~=\"^extract-.* " + chainId + "$\"")
                .build();
        return call(() -> Streams.stream(
                        timed(SnapshotsGrpc.newBlockingStub(in(namespace))).list(request))
                .flatMap(page -> page.getInfoList().stream())
                .map(info -> Instant.ofEpochSecond(info.getCreatedAt().getSeconds()))
                .max(Instant::compareTo));
    }

    /** Returns whether a config refers to a snapshot; empty if the namespace does not have that config. */
    public Optional<Boolean> refersToSnapshot(String namespace, Digest config) throws IOException {
        return labels(namespace, config).map(labels -> labels.containsKey(REFERENCE));
    }

    /** Whether a manifest keeps a layer in the content store. With discard_unpacked_layers, containerd omits these references. */
    public boolean refersToLayer(String namespace, Digest manifest, Digest layer) throws IOException {
        return labels(namespace, manifest)
                .filter(labels -> ContentLabels.children(labels).contains(layer.toString()))
                .isPresent();
    }

    private Optional<Map<String, String>> labels(String namespace, Digest blob) throws IOException {
        InfoRequest request =
                InfoRequest.newBuilder().setDigest(blob.toString()).build();
        return callUnless(
                        Status.Code.NOT_FOUND,
                        () -> timed(ContentGrpc.newBlockingStub(in(namespace))).info(request))
                .map(found -> found.getInfo().getLabelsMap());
    }

    public Lease lease(String namespace, Map<String, String> labels, Duration lifetime) throws IOException {
        Instant end = Instant.now().plus(lifetime).truncatedTo(ChronoUnit.SECONDS);
        CreateRequest request = CreateRequest.newBuilder()
                .setId("ringpull-unpack-" + UUID.randomUUID())
                .putAllLabels(labels)
                .putLabels(EXPIRY, end.toString())
                .build();
        var _ = call(() -> timed(LeasesGrpc.newBlockingStub(in(namespace))).create(request));
        return new Lease(namespace, request.getId(), request.getLabelsMap(), Instant.now());
    }

    /** Lists the leases of all programs. */
    public List<Lease> leases(String namespace) throws IOException {
        return call(() -> timed(LeasesGrpc.newBlockingStub(in(namespace))).list(ListRequest.getDefaultInstance()))
                .getLeasesList()
                .stream()
                .map(lease -> new Lease(
                        namespace,
                        lease.getId(),
                        lease.getLabelsMap(),
                        Instant.ofEpochSecond(
                                lease.getCreatedAt().getSeconds(),
                                lease.getCreatedAt().getNanos())))
                .toList();
    }

    public List<Snapshot> snapshots(String namespace) throws IOException {
        ListSnapshotsRequest request =
                ListSnapshotsRequest.newBuilder().setSnapshotter(OVERLAY).build();
        return call(() -> Streams.stream(
                        timed(SnapshotsGrpc.newBlockingStub(in(namespace))).list(request))
                .flatMap(page -> page.getInfoList().stream())
                .map(info -> new Snapshot(info.getName(), info.getParent(), info.getKind() == COMMITTED))
                .toList());
    }

    /** The snapshots that were added to a lease. They need not exist. */
    public List<String> snapshotsOf(Lease lease) throws IOException {
        return resources(lease, "snapshots/" + OVERLAY);
    }

    private List<String> resources(Lease lease, String type) throws IOException {
        ListResourcesRequest request =
                ListResourcesRequest.newBuilder().setId(lease.id).build();
        return callUnless(
                        Status.Code.NOT_FOUND,
                        () -> timed(LeasesGrpc.newBlockingStub(in(lease.namespace)))
                                .listResources(request))
                .stream()
                .flatMap(found -> found.getResourcesList().stream())
                .filter(resource -> resource.getType().equals(type))
                .map(Resource::getId)
                .toList();
    }

    /** The topmost snapshot of each image that containerd has. */
    public List<String> snapshotsOfImages(String namespace) throws IOException {
        return content(namespace).stream()
                .flatMap(info -> Stream.ofNullable(info.getLabelsMap().get(REFERENCE)))
                .toList();
    }

    /**
     * Finds the layers that pulls have skipped for a snapshot of {@link #create}, that a manifest refers to, and that the content store
     * lacks. A manifest alone proves no right to a layer, because it can name any blob.
     *
     * @return a manifest for each layer
     */
    public Map<Digest, Digest> missingLayers(String namespace) throws IOException {
        ListSnapshotsRequest request = ListSnapshotsRequest.newBuilder()
                .setSnapshotter(OVERLAY)
                .addFilters("labels.\"" + SKIPPED + "\"")
                .build();
        Set<String> skipped = call(() -> Streams.stream(
                        timed(SnapshotsGrpc.newBlockingStub(in(namespace))).list(request))
                .flatMap(page -> page.getInfoList().stream())
                .flatMap(info -> Stream.ofNullable(info.getLabelsMap().get(SKIPPED)))
                .collect(Collectors.toCollection(HashSet::new)));
        if (skipped.isEmpty()) {
            return Map.of();
        }
        List<Info> content = content(namespace);
        content.forEach(blob -> skipped.remove(blob.getDigest()));
        Map<Digest, Digest> missing = new HashMap<>();
        for (Info blob : content) {
            Digest.tryParse(blob.getDigest())
                    .ifPresent(manifest -> ContentLabels.children(blob.getLabelsMap()).stream()
                            .filter(skipped::contains)
                            .flatMap(layer -> Digest.tryParse(layer).stream())
                            .forEach(layer -> missing.put(layer, manifest)));
        }
        return missing;
    }

    private List<Info> content(String namespace) throws IOException {
        return call(() -> Streams.stream(
                        timed(ContentGrpc.newBlockingStub(in(namespace))).list(ListContentRequest.getDefaultInstance()))
                .flatMap(page -> page.getInfoList().stream())
                .toList());
    }

    /** The disk space that containerd recorded at a snapshot's commit; 0 if it does not exist. */
    public long sizeBytes(String namespace, String snapshot) throws IOException {
        return callUnless(
                        Status.Code.NOT_FOUND,
                        () -> timed(SnapshotsGrpc.newBlockingStub(in(namespace)))
                                .usage(key(snapshot)))
                .map(UsageResponse::getSize)
                .orElse(0L);
    }

    /** Returns when containerd has deleted the snapshots that nothing keeps. */
    public void collectGarbage(String namespace) throws IOException {
        delete(lease(namespace, Map.of(), Duration.ofMinutes(1)), true);
    }

    public void delete(Lease lease) throws IOException {
        delete(lease, false);
    }

    private void delete(Lease lease, boolean collects) throws IOException {
        var _ = callUnless(
                Status.Code.NOT_FOUND,
                () -> timed(LeasesGrpc.newBlockingStub(in(lease.namespace)))
                        .delete(DeleteRequest.newBuilder()
                                .setId(lease.id)
                                .setSync(collects)
                                .build()));
    }

    /** Adds a snapshot to a lease, which then also keeps the snapshots below it. Returns false if it does not exist. */
    public boolean retain(Lease lease, Digest chainId) throws IOException {
        if (!exists(lease.namespace, chainId)) {
            return false;
        }
        add(lease, chainId.toString());
        return exists(lease.namespace, chainId); // garbage collection may have been faster
    }

    /** Returns when every change that containerd had begun is visible, because it makes one change at a time. */
    public void awaitChanges(Lease lease) throws IOException {
        add(lease, lease.id);
    }

    /** Does nothing if the lease has ended. The snapshot need not exist. */
    public void add(Lease lease, String snapshot) throws IOException {
        AddResourceRequest request = AddResourceRequest.newBuilder()
                .setId(lease.id)
                .setResource(Resource.newBuilder().setId(snapshot).setType("snapshots/" + OVERLAY))
                .build();
        var _ = callUnless(
                Status.Code.NOT_FOUND,
                () -> timed(LeasesGrpc.newBlockingStub(in(lease.namespace))).addResource(request));
    }

    public boolean exists(String namespace, Digest chainId) throws IOException {
        return callUnless(
                        Status.Code.NOT_FOUND,
                        () -> timed(SnapshotsGrpc.newBlockingStub(in(namespace)))
                                .stat(key(chainId.toString())))
                .isPresent();
    }

    /**
     * Creates a committed snapshot under a lease, unless it exists. After a failure nothing of it remains.
     *
     * @param skipped see {@link #missingLayers}
     */
    public void create(Lease lease, Digest chainId, Optional<Digest> parent, Optional<Digest> skipped, Filler filler)
            throws IOException {
        Metadata headers = headers(lease.namespace);
        headers.put(LeasedContent.LEASE, lease.id);
        var snapshots = SnapshotsGrpc.newBlockingStub(connection.with(headers));
        String key = lease.id + " " + chainId;
        var prepared = callUnless(
                Status.Code.ALREADY_EXISTS,
                () -> timed(snapshots)
                        .prepare(PrepareSnapshotRequest.newBuilder()
                                .setSnapshotter(OVERLAY)
                                .setKey(key)
                                .setParent(parent.map(Digest::toString).orElse(""))
                                .putLabels(TARGET, chainId.toString())
                                .build()));
        if (prepared.isEmpty()) {
            return;
        }
        boolean committed = false;
        try {
            fill(prepared.get().getMountsList(), parent.isEmpty(), filler);
            committed = callUnless(
                            Status.Code.ALREADY_EXISTS,
                            () -> timed(snapshots)
                                    .commit(CommitSnapshotRequest.newBuilder()
                                            .setSnapshotter(OVERLAY)
                                            .setName(chainId.toString())
                                            .setKey(key)
                                            .putLabels(TARGET, chainId.toString())
                                            .putAllLabels(skipped.map(layer -> Map.of(SKIPPED, layer.toString()))
                                                    .orElse(Map.of()))
                                            .build()))
                    .isPresent();
        } finally {
            if (!committed) {
                var _ = callUnless(Status.Code.NOT_FOUND, () -> timed(snapshots).remove(key(key)));
            }
        }
    }

    private static void fill(List<Mount> mounts, boolean isBottom, Filler filler) throws IOException {
        // With userxattr, containerd marks deleted files in another way.
        if (mounts.size() != 1
                || !mounts.getFirst().getType().equals(isBottom ? "bind" : "overlay")
                || mounts.getFirst().getOptionsList().contains("userxattr")) {
            throw new Unsupported("the snapshotter's mounts are not those of plain overlayfs");
        }
        Mount mount = mounts.getFirst();
        if (isBottom) {
            filler.fill(Path.of(mount.getSource()), List.of());
        } else {
            filler.fill(
                    Path.of(option(mount, "upperdir=")),
                    Stream.of(option(mount, "lowerdir=").split(":"))
                            .map(Path::of)
                            .toList());
        }
    }

    private static String option(Mount mount, String prefix) throws Unsupported {
        return mount.getOptionsList().stream()
                .filter(option -> option.startsWith(prefix))
                .map(option -> option.substring(prefix.length()))
                .findFirst()
                .orElseThrow(() -> new Unsupported("the snapshotter's mount has no " + prefix));
    }

    private static SnapshotKey key(String key) {
        return SnapshotKey.newBuilder().setSnapshotter(OVERLAY).setKey(key).build();
    }

    private static Metadata headers(String namespace) {
        Metadata headers = new Metadata();
        headers.put(ContainerdChannel.NAMESPACE, namespace);
        return headers;
    }

    private Channel in(String namespace) {
        return connection.with(headers(namespace));
    }

    private static <S extends AbstractStub<S>> S timed(S stub) {
        return stub.withDeadlineAfter(ANSWER_SECONDS_MAX, TimeUnit.SECONDS);
    }

    private <T> T call(Supplier<T> call) throws IOException {
        return callUnless(Status.Code.OK, call).orElseThrow();
    }

    /** Returns empty if the call fails with the expected code. */
    private <T> Optional<T> callUnless(Status.Code expected, Supplier<T> call) throws IOException {
        try {
            return Optional.of(call.get());
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() == expected) {
                return Optional.empty();
            }
            throw connection.failure(e.getStatus(), e);
        }
    }

    @Override
    public void close() {
        connection.close();
    }
}
