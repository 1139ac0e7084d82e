package ringpull.api.control;

import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.api.early.EarlyMounts;
import ringpull.catalog.hub.WholeModels;
import ringpull.catalog.name.Holdings;
import ringpull.catalog.name.NamePattern;
import ringpull.catalog.name.NameRecorder;
import ringpull.cluster.rpc.CallFailures;
import ringpull.core.blob.Digest;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.Pins;
import ringpull.v1.EarlyMountState;
import ringpull.v1.FillReply;
import ringpull.v1.MountListReply;
import ringpull.v1.MountListRequest;
import ringpull.v1.MountPinReply;
import ringpull.v1.MountPinRequest;
import ringpull.v1.MountPinsGrpc;
import ringpull.v1.MountReadAheadReply;
import ringpull.v1.MountReadAheadRequest;
import ringpull.v1.MountReleaseReply;
import ringpull.v1.MountReleaseRequest;
import ringpull.v1.MountSyncReply;
import ringpull.v1.MountSyncRequest;
import ringpull.v1.VolumeReport;
import ringpull.v1.VolumeReportReply;

/** Keeps the pins of mounts. Root makes the mounts themselves, in another process. */
public final class MountPinsService extends MountPinsGrpc.MountPinsImplBase {
    private static final Logger log = LoggerFactory.getLogger(MountPinsService.class);

    private final FileBlobStore store;
    private final NameRecorder names;
    private final EarlyMounts early;
    private final Consumer<Pins.Pin> readAhead;
    private final VolumeReports volumes = new VolumeReports(System::nanoTime);

    public MountPinsService(FileBlobStore store, NameRecorder names, EarlyMounts early, Consumer<Pins.Pin> readAhead) {
        this.store = store;
        this.names = names;
        this.early = early;
        this.readAhead = readAhead;
    }

    /** What the CSI driver has last reported. */
    public VolumeReports volumes() {
        return volumes;
    }

    @Override
    public void pin(MountPinRequest request, StreamObserver<MountPinReply> observer) {
        CallFailures.MOUNT_PINS.answer(observer, () -> {
            Map<Digest, Long> pulled = ConnectionPins.current().pinned();
            if (pulled.isEmpty()) {
                throw new IOException("the daemon was restarted during the download: run the command again");
            }
            // Listed before the pin, which syncs or watches them: the mount must not link a file that arrives later.
            MountPinReply.Builder reply = MountPinReply.newBuilder().setBlobsVersion(version(pulled.keySet()));
            pulled.keySet().stream()
                    .filter(digest -> store.summary(digest).isPresent())
                    .forEach(digest -> reply.putFiles(digest.toString(), digest.fileName()));

            NamedContent content = content(request, pulled);
            if (request.getSyncLater()) {
                store.pins().pinAndSyncLater(request.getMountPoint(), content);
            } else {
                store.pins().pin(PinOwner.Kind.MOUNT, request.getMountPoint(), content);
            }
            log.info("pinned {} for the mount {}", content.name(), request.getMountPoint());
            return reply.build();
        });
    }

    /** The pulled blobs, under the name that the pull has recorded. A shared folder and a single blob have none yet. */
    private NamedContent content(MountPinRequest request, Map<Digest, Long> pulled) throws IOException {
        String name = NamePattern.recorded(request.getName());
        NamedContent recorded = names.holdings()
                .entries(header -> header.version().equals(request.getVersion()))
                .map(Holdings.Entry::content)
                .max(byMatch(request.getName()))
                .orElseGet(() -> unrecorded(name, request.getVersion(), pulled.keySet()));
        Map<Digest, NamedContent.Part> known = new HashMap<>();
        recorded.parts().stream()
                .filter(part -> !part.equals(WholeModels.MARK))
                .forEach(part -> known.putIfAbsent(part.digest().content(), part));
        List<NamedContent.Part> parts = new ArrayList<>();
        pulled.forEach((digest, sizeBytes) -> {
            NamedContent.Part part =
                    known.getOrDefault(digest.content(), new NamedContent.Part(digest, sizeBytes, "", ""));
            parts.add(new NamedContent.Part(digest, sizeBytes, part.path(), part.source()));
        });
        List<NamedContent.Part> lists = WholeModels.fileLists(recorded);
        if (recorded.parts().contains(WholeModels.MARK)
                && recorded.parts().stream()
                        .allMatch(part ->
                                part.sizeBytes() == 0 || pulled.containsKey(part.digest()) || lists.contains(part))) {
            parts.add(WholeModels.MARK); // unlike the record, the pin is on disk
        }
        return recorded.with(parts);
    }

    /** Orders the names of one version, with the mounted one last. */
    private static Comparator<NamedContent> byMatch(String mounted) {
        try {
            NamePattern pattern = NamePattern.parse(mounted);
            return Comparator.comparing(pattern::isRecordedAs).thenComparing(content -> pattern.selects(content));
        } catch (IllegalArgumentException e) {
            // A signed URL can be too long for a pattern, and a digest too short.
            return Comparator.comparing(content -> content.name().equals(NamePattern.recorded(mounted)));
        }
    }

    private static NamedContent unrecorded(String name, String version, Set<Digest> blobs) {
        if (!version.isEmpty()) {
            return new NamedContent(version, NamedContent.Kind.FILES, version, List.of(), Instant.now());
        }
        return new NamedContent(name, NamedContent.Kind.URL, version(blobs), List.of(), Instant.now());
    }

    /** The records of volumes have this value, so it must not change between releases. */
    private static String version(Set<Digest> blobs) {
        return Digest.of(blobs.stream().sorted().toList().toString().getBytes(StandardCharsets.UTF_8))
                .toString();
    }

    @Override
    public void list(MountListRequest request, StreamObserver<MountListReply> observer) {
        CallFailures.MOUNT_PINS.answer(observer, () -> {
            MountListReply.Builder reply = MountListReply.newBuilder();
            store.pins()
                    .of(PinOwner.Kind.MOUNT)
                    .forEach(pin -> reply.addMountPoints(pin.key())
                            .putVersions(pin.key(), pin.content().version()));
            early.points().stream()
                    .filter(point -> !reply.containsVersions(point))
                    .forEach(reply::addMountPoints);
            return reply.build();
        });
    }

    @Override
    public void fill(EarlyMountState request, StreamObserver<FillReply> observer) {
        CallFailures.MOUNT_PINS.answer(observer, () -> early.report(request));
    }

    @Override
    public void report(VolumeReport request, StreamObserver<VolumeReportReply> observer) {
        volumes.accept(request);
        CallFailures.MOUNT_PINS.answer(observer, VolumeReportReply::getDefaultInstance);
    }

    @Override
    public void sync(MountSyncRequest request, StreamObserver<MountSyncReply> observer) {
        CallFailures.MOUNT_PINS.answer(observer, () -> {
            Pins.Pin pin = store.pins()
                    .find(PinOwner.Kind.MOUNT, request.getMountPoint())
                    .orElseThrow(() -> new IOException(request.getMountPoint() + " has no pin"));
            MountSyncReply.Builder reply = MountSyncReply.newBuilder();
            store.pins().syncedBlobs(pin).forEach(digest -> reply.addFiles(digest.fileName()));
            return reply.build();
        });
    }

    @Override
    public void readAhead(MountReadAheadRequest request, StreamObserver<MountReadAheadReply> observer) {
        CallFailures.MOUNT_PINS.answer(observer, () -> {
            store.pins().find(PinOwner.Kind.MOUNT, request.getMountPoint()).ifPresent(readAhead);
            return MountReadAheadReply.getDefaultInstance();
        });
    }

    @Override
    public void release(MountReleaseRequest request, StreamObserver<MountReleaseReply> observer) {
        CallFailures.MOUNT_PINS.answer(observer, () -> {
            early.release(request.getMountPoint());
            for (Pins.Pin pin : store.pins().of(PinOwner.Kind.MOUNT)) {
                if (pin.key().equals(request.getMountPoint())) {
                    store.pins().release(pin);
                    log.info("unpinned {} of the mount {}", pin.content().name(), pin.key());
                }
            }
            return MountReleaseReply.getDefaultInstance();
        });
    }
}
