package ringpull.volume.csi;

import com.google.protobuf.CodedOutputStream;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.files.FileProblem;
import ringpull.core.text.SafeText;
import ringpull.v1.PodVolume;
import ringpull.v1.VolumeReport;
import ringpull.v1.kubelet.NodeGetCapabilitiesRequest;
import ringpull.v1.kubelet.NodeGetCapabilitiesResponse;
import ringpull.v1.kubelet.NodeGetInfoRequest;
import ringpull.v1.kubelet.NodeGetInfoResponse;
import ringpull.v1.kubelet.NodeGrpc;
import ringpull.v1.kubelet.NodePublishVolumeRequest;
import ringpull.v1.kubelet.NodePublishVolumeResponse;
import ringpull.v1.kubelet.NodeUnpublishVolumeRequest;
import ringpull.v1.kubelet.NodeUnpublishVolumeResponse;

/**
 * CSI's Node service. Its answers follow from how kubelet treats them:
 *
 * <ul>
 *   <li>kubelet shows a Pod nothing but errors, and waits twice as long after each, up to two minutes. So the first call for a slow
 *       volume ends early, with the progress as its error, and later ones stay open as long as they can.
 *   <li>After a success, an interrupted call or a {@link #TRANSIENT} error, kubelet has the volume <i>on record</i>. It then
 *       unpublishes it before the Pod can end, but only between two calls. After any other error, the Pod ends without waiting for
 *       the next call. So the progress is such a final error, and the driver finds out by itself that the Pod has ended.
 *   <li>After a final error, kubelet deletes the files that it needs to unpublish a volume, but it keeps one on record that it has
 *       found at its own start. That Pod could never end. So a volume on record gets only transient errors, and short calls.
 * </ul>
 *
 * <p>The target folder exists during a call, and between calls only while the volume is on record.
 */
final class NodeService extends NodeGrpc.NodeImplBase implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(NodeService.class);

    /** kubelet has given a volume up if it has not called for this long. */
    static final Duration IDLE_MAX = Duration.ofMinutes(5);

    private static final Set<Status.Code> TRANSIENT =
            Set.of(Status.Code.ABORTED, Status.Code.UNAVAILABLE, Status.Code.RESOURCE_EXHAUSTED);

    private static final Duration FIRST_CALL = Duration.ofSeconds(15);
    private static final Duration CALL_ON_RECORD = Duration.ofSeconds(10);

    /** kubelet's two minutes include reading the Secret. */
    private static final Duration CALL_MAX = Duration.ofSeconds(115);

    private static final int PUBLICATIONS_MAX = 512;

    /** Each has up to two calls in the daemon's queue, which takes 256. */
    private static final int PER_NAMESPACE_MAX = 110;

    /** An event has at most 1,024 characters, and kubelet adds some. */
    private static final int MESSAGE_CHARS_MAX = 800;

    /** The daemon's limit for a request. Several hundred volumes fit. */
    private static final int REPORT_BYTES_MAX = 64 << 10;

    private final CsiVolumes volumes;
    private final DriverHealth health;
    private final Sweeper sweeper;
    private final EarlyRequests early;
    private final PublishingVolumes publishing;
    private final PodRecords records;
    private final Path pods;
    private final String node;
    private final AtomicBoolean hasChanged = new AtomicBoolean();
    private volatile boolean isStopping;

    /** Those that are running, or whose result kubelet has not seen, by target. Guarded by the monitor. */
    private final Map<Path, Publication> publications = new HashMap<>();

    NodeService(
            CsiVolumes volumes,
            DriverHealth health,
            Sweeper sweeper,
            EarlyRequests early,
            PublishingVolumes publishing,
            Path pods,
            String node) {
        this.publishing = publishing;
        this.volumes = volumes;
        this.health = health;
        this.sweeper = sweeper;
        this.early = early;
        this.pods = pods;
        this.records = new PodRecords(pods);
        this.node = node;
    }

    /** Continues to fill the early volumes of the driver's last run. */
    synchronized void resume() throws IOException {
        records.load();
        publishing.load();
        for (NodePublishVolumeRequest request : early.load(pods)) {
            Path target = Path.of(request.getTargetPath()).normalize();
            try {
                if (volumes.isMounted(target)) {
                    add(request, Volume.of(request, pods), false).resume();
                    continue;
                }
            } catch (StatusException e) {
                log.warn(
                        "the early volume at {} stays incomplete: {}",
                        target,
                        e.getStatus().getDescription());
            }
            early.delete(target);
        }
    }

    @Override
    public void nodePublishVolume(
            NodePublishVolumeRequest request, StreamObserver<NodePublishVolumeResponse> observer) {
        answer(observer, NodePublishVolumeResponse.getDefaultInstance(), publish(request));
    }

    private Status publish(NodePublishVolumeRequest request) {
        Path target;
        try {
            target = Volume.target(request, pods);
        } catch (StatusException e) {
            health.failed(request, brief(e.getStatus()));
            return e.getStatus();
        }
        boolean isOnRecord = Files.isDirectory(target, LinkOption.NOFOLLOW_LINKS);
        Status status;
        try {
            if (Volume.isForPublishing(request, pods)) {
                publishing.mount(request, target);
                status = Status.OK;
            } else {
                status = mount(request, target, isOnRecord);
            }
            health.clear(request.getTargetPath());
        } catch (StatusException | IOException | InterruptedException e) {
            status = brief(statusOf(e));
            health.failed(request, status);
        }
        if (status.isOk()) {
            sweeper.request();
            return status;
        }
        if (isOnRecord
                || status.getCode() == Status.Code.ABORTED
                || Context.current().isCancelled()) {
            return TRANSIENT.contains(status.getCode())
                    ? status
                    : Status.UNAVAILABLE.withDescription(status.getDescription());
        }
        try {
            Files.deleteIfExists(target);
        } catch (IOException e) {
            return Status.ABORTED.withDescription(status.getDescription());
        }
        return TRANSIENT.contains(status.getCode())
                ? Status.FAILED_PRECONDITION.withDescription(status.getDescription())
                : status;
    }

    private Status mount(NodePublishVolumeRequest request, Path target, boolean isOnRecord)
            throws StatusException, IOException, InterruptedException {
        Status status = Status.OK;
        if (volumes.isMounted(target)) {
            find(target).ifPresent(this::answered);
        } else {
            records.requested(target);
            status = attempt(request, Volume.of(request, pods), isOnRecord);
        }
        if (status.isOk()) {
            records.mounted(request, target);
        }
        return status;
    }

    /** Returns a success or the progress, and throws a failure. */
    private Status attempt(NodePublishVolumeRequest request, Volume volume, boolean isOnRecord)
            throws StatusException, IOException, InterruptedException {
        Publication publication;
        Duration limit;
        synchronized (this) {
            Publication known = publications.get(volume.target());
            if (known != null && known.isEarlyMount() && known.hasResult() && !volumes.isMounted(volume.target())) {
                known.cancel(); // its mount has failed, or somebody has removed it
                known = null;
            }
            // A failure is out of date if the Secret has changed since.
            boolean isNew =
                    known == null || (known.hasResult() && !known.volume().equals(volume));
            // The Pods of a PersistentVolume share one backoff.
            boolean isFirst = publications.values().stream()
                    .noneMatch(other -> other.volume().id().equals(volume.id()));
            limit = isOnRecord ? CALL_ON_RECORD : isFirst ? FIRST_CALL : CALL_MAX;
            publication = known == null || isNew ? start(request, volume, isOnRecord) : known;
            publication.renew(volume);
        }
        Files.createDirectories(volume.target());
        Duration allowed = beforeDeadline(limit);
        // kubelet removes the empty folders of a Pod that has ended.
        Optional<Status> result = publication.call(
                allowed, () -> isStopping || Context.current().isCancelled() || Files.notExists(volume.target()));
        if (result.isEmpty()) {
            // An answer so close to the deadline may be lost, which leaves the volume on record.
            boolean staysOnRecord = isOnRecord || publication.mayBeMounted() || !allowed.equals(limit);
            return (staysOnRecord ? Status.ABORTED : Status.FAILED_PRECONDITION)
                    .withDescription(volume + ": " + publication.describe());
        }
        if (result.get().isOk()) {
            answered(publication);
        } else {
            forget(publication);
            sweeper.requestAndWait();
            throw result.get().asException();
        }
        return Status.OK;
    }

    private synchronized Publication start(NodePublishVolumeRequest request, Volume volume, boolean isOnRecord)
            throws StatusException, IOException {
        volumes.check(volume);
        long own = publications.values().stream()
                .filter(other -> other.volume().namespace().equals(volume.namespace()))
                .count();
        if (own >= PER_NAMESPACE_MAX || publications.size() >= PUBLICATIONS_MAX) {
            throw Status.RESOURCE_EXHAUSTED
                    .withDescription("too many volumes are being mounted on this node already")
                    .asException();
        }
        if (volume.isEarly()) {
            early.save(volume.target(), request);
        }
        Publication publication = add(request, volume, isOnRecord);
        publication.start();
        return publication;
    }

    private synchronized Publication add(NodePublishVolumeRequest request, Volume volume, boolean isOnRecord) {
        Optional<Publication> leader = publications.values().stream()
                .filter(other -> other.leads() && other.volume().download().equals(volume.download()))
                .findAny();
        Publication publication = new Publication(request, volume, isOnRecord, leader, volumes);
        publications.put(volume.target(), publication);
        hasChanged.set(true);
        return publication;
    }

    /** kubelet is told that the volume is mounted. An early one stays known until it is complete. */
    private void answered(Publication publication) {
        if (!publication.isEarlyMount()) {
            forget(publication);
        }
    }

    private synchronized void forget(Publication publication) {
        Volume volume = publication.volume();
        if (publications.remove(volume.target(), publication) && volume.isEarly() && !isStopping) {
            early.delete(volume.target());
        }
        hasChanged.set(true);
    }

    private synchronized Optional<Publication> find(Path target) {
        return Optional.ofNullable(publications.get(target));
    }

    private synchronized List<Publication> running() {
        return List.copyOf(publications.values());
    }

    /** The answer must arrive before the caller's deadline, or its message is lost. */
    private static Duration beforeDeadline(Duration limit) {
        Deadline deadline = Context.current().getDeadline();
        if (deadline == null) {
            return limit;
        }
        long leftMillis = deadline.timeRemaining(TimeUnit.MILLISECONDS);
        return Duration.ofMillis(Math.min(limit.toMillis(), Math.max(leftMillis - 2_000, leftMillis / 2)));
    }

    @Override
    public void nodeUnpublishVolume(
            NodeUnpublishVolumeRequest request, StreamObserver<NodeUnpublishVolumeResponse> observer) {
        Status status = Status.OK;
        try {
            unpublish(Volume.target(request.getVolumeId(), request.getTargetPath(), pods));
            health.clear(request.getTargetPath());
        } catch (StatusException | IOException | InterruptedException e) {
            status = statusOf(e);
        }
        answer(observer, NodeUnpublishVolumeResponse.getDefaultInstance(), status);
    }

    /** Does not depend on the daemon. */
    private void unpublish(Path target) throws StatusException, IOException, InterruptedException {
        Publication running = find(target).orElse(null);
        if (running != null) {
            running.cancel();
            if (running.mayBeMounted() && !running.awaitEnd(beforeDeadline(CALL_MAX))) {
                throw Status.ABORTED
                        .withDescription("the volume is still being mounted")
                        .asException();
            }
            forget(running);
        }
        publishing.unmount(target);
        volumes.unmount(target, Volume.recordFile(pods, target));
        records.unmounted(target);
        log.info("unmounted {}", target);
        sweeper.requestAndWait();
    }

    /** Cancels the downloads of Pods that have ended without a call, and forgets the early volumes that are complete. */
    void cancelAbandoned() {
        for (Publication publication : running()) {
            Volume volume = publication.volume();
            if (publication.isEarlyMount()) {
                watchEarly(publication);
            } else if (Files.notExists(Volume.podFolder(pods, volume.target()))
                    || publication.idle().compareTo(IDLE_MAX) > 0) {
                publication.cancel();
                forget(publication);
                log.info("the Pod {} no longer waits for {}", volume.podName(), volume);
                sweeper.request();
            }
        }
    }

    private synchronized void watchEarly(Publication publication) {
        if (!publication.equals(publications.get(publication.volume().target()))) {
            return;
        }
        NodePublishVolumeRequest request = publication.request();
        if (publication.isRunning()) {
            publication
                    .failure()
                    .ifPresentOrElse(
                            status -> health.failed(request, brief(status)),
                            () -> health.clear(request.getTargetPath()));
        } else {
            forget(publication);
            health.clear(request.getTargetPath());
            sweeper.request();
        }
    }

    /** Whether a volume has begun, ended or failed since this was last asked. */
    boolean takeChange() {
        return hasChanged.getAndSet(false);
    }

    VolumeReport report() throws IOException {
        List<Duration> waits = running().stream()
                .filter(Publication::isRunning)
                .map(Publication::age)
                .toList();
        VolumeReport.Builder report = health.report()
                .setMounted(volumes.mounted(pods))
                .setWaiting(waits.size())
                .setLongestWaitMs(
                        waits.stream().mapToLong(Duration::toMillis).max().orElse(0));
        int freeBytes = REPORT_BYTES_MAX - report.build().getSerializedSize();
        for (PodVolume volume : records.all()) {
            freeBytes -= CodedOutputStream.computeMessageSize(VolumeReport.VOLUMES_FIELD_NUMBER, volume);
            if (freeBytes >= 0) {
                report.addVolumes(volume);
            }
        }
        return report.build();
    }

    private static Status statusOf(Exception failure) {
        return switch (failure) {
            case StatusException e -> e.getStatus();
            case IOException e -> Status.INTERNAL.withDescription(FileProblem.describe(e));
            default -> Status.ABORTED.withDescription("the CSI driver is stopping");
        };
    }

    private static Status brief(Status status) {
        String message = SafeText.line(String.valueOf(status.getDescription()));
        // The advice is at the end.
        int half = MESSAGE_CHARS_MAX / 2;
        return status.withDescription(
                message.length() > MESSAGE_CHARS_MAX + 1
                        ? message.substring(0, half) + "…" + message.substring(message.length() - half)
                        : message);
    }

    private <T> void answer(StreamObserver<T> observer, T response, Status status) {
        hasChanged.set(true);
        if (status.isOk()) {
            CsiServer.reply(observer, response);
        } else {
            observer.onError(brief(status).asException());
        }
    }

    @Override
    public void nodeGetCapabilities(
            NodeGetCapabilitiesRequest request, StreamObserver<NodeGetCapabilitiesResponse> observer) {
        CsiServer.reply(observer, NodeGetCapabilitiesResponse.getDefaultInstance());
    }

    @Override
    public void nodeGetInfo(NodeGetInfoRequest request, StreamObserver<NodeGetInfoResponse> observer) {
        CsiServer.reply(
                observer, NodeGetInfoResponse.newBuilder().setNodeId(node).build());
    }

    /** Ends the open calls with an answer, so that their volumes do not stay on record. */
    @Override
    public void close() {
        isStopping = true;
        running().forEach(Publication::cancel);
    }
}
