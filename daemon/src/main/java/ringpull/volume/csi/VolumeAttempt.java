package ringpull.volume.csi;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Consumer;
import ringpull.api.client.ControlClient;
import ringpull.v1.ImagePullEvent;
import ringpull.volume.mount.EarlyMount;
import ringpull.volume.mount.MountSource;
import ringpull.volume.mount.Mounter;
import ringpull.volume.pull.BucketLister;

/** One attempt at a volume's download. It counts the volume towards its namespace's limit, and keeps the Pod at one version. */
final class VolumeAttempt implements EarlyMount.Steps, AutoCloseable {
    private final Volume volume;
    private final CsiVolumes.Steps steps;
    private final NamespaceLimits limits;
    private final BucketLister buckets;
    private final VolumeSize size;
    private final Optional<String> earlier;
    private final ControlClient daemon;
    private final Mounter mounter;

    interface MounterOpener {
        Mounter open(ControlClient daemon) throws IOException;
    }

    /** @param buckets has not been used yet, and is closed with the attempt */
    VolumeAttempt(
            Volume volume,
            CsiVolumes.Steps steps,
            Path socket,
            MounterOpener opener,
            NamespaceLimits limits,
            BucketLister buckets)
            throws IOException {
        this.volume = volume;
        this.steps = steps;
        this.limits = limits;
        this.buckets = buckets;
        this.size = new VolumeSize(limits, volume.namespace());
        this.earlier = volume.recordedVersion();
        this.daemon = ControlClient.open(socket);
        try {
            this.mounter = opener.open(daemon);
        } catch (IOException e) {
            daemon.close();
            throw e;
        }
    }

    Mounter mounter() {
        return mounter;
    }

    BucketLister buckets() {
        return buckets;
    }

    /** The version that the Pod has had. */
    Optional<String> earlier() {
        return earlier;
    }

    void expect(MountSource source) {
        size.expect(source.targets());
        steps.progress().listed(source.listedBytes());
    }

    Consumer<ImagePullEvent> events() {
        return steps.progress().andThen(size);
    }

    /** See {@link Mounter.Downloads} for the two versions of a download. */
    void requireVersion(String version, String ofContent) throws IOException {
        String ofPod = earlier.orElse(version);
        if (!ofPod.equals(version) && !ofPod.equals(ofContent)) {
            throw new IOException("it has changed since this Pod started, and the node has lost the Pod's version "
                    + ofPod + ": delete the Pod, so that a new one gets the current files");
        }
    }

    void record(String version, String ofContent) throws IOException {
        VolumeRecord record =
                new VolumeRecord(volume.namespace(), ofContent.isEmpty() ? version : ofContent, size.blobs());
        record.write(volume.recordFile());
        limits.keep(volume.recordFile(), record);
    }

    @Override
    public void beforeMount(String version) throws IOException, InterruptedException {
        steps.beforeMount();
        if (earlier.isEmpty() && !version.isEmpty()) {
            record(version, "");
        }
    }

    @Override
    public void mounted(String endpointPath) throws InterruptedException {
        steps.mountedEarly();
    }

    @Override
    public void beforeDownload() throws InterruptedException {
        steps.beforeDownload();
    }

    @Override
    public void downloaded(String version, String ofContent) throws IOException {
        requireVersion(version, ofContent);
        record(version, ofContent);
    }

    @Override
    public void close() {
        size.close();
        buckets.close();
        mounter.close();
        daemon.close();
    }
}
