package ringpull.volume.csi;

import com.google.common.collect.Comparators;
import io.grpc.Status;
import io.grpc.StatusException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.host.os.Mounts;
import ringpull.origin.bucket.BucketFiles;
import ringpull.origin.bucket.PodCredentials;
import ringpull.origin.bucket.TokenServers;
import ringpull.origin.cloud.BucketProviders;
import ringpull.origin.s3.S3Session;
import ringpull.v1.ResolveRequest;
import ringpull.v1.VolumeReport;
import ringpull.volume.folder.ArtifactLinks;
import ringpull.volume.mount.EarlyMount;
import ringpull.volume.mount.MountProgress;
import ringpull.volume.mount.MountSource;
import ringpull.volume.mount.MountTable;
import ringpull.volume.mount.MountType;
import ringpull.volume.mount.Mounter;
import ringpull.volume.pull.BucketLister;
import ringpull.volume.pull.ExactName;
import ringpull.volume.pull.PullRequests;
import ringpull.volume.pull.PullTarget;
import ringpull.volume.pull.ShareLister;

/** Mounts the volumes of Pods, with nothing but their own secrets. Thread-safe. */
public final class CsiVolumes {
    /** Every run of the driver sees all of kubelet's mounts. */
    private static final String SCOPE = "kubelet";

    /** A sweep holds the lock that mounts need, so it must not wait long for a daemon that hangs. */
    private static final Duration DAEMON_TIMEOUT = Duration.ofSeconds(5);

    private static final Duration RETRY_PAUSE_MIN = Duration.ofSeconds(1);
    private static final Duration RETRY_PAUSE_MAX = Duration.ofMinutes(1);

    /** The chart's values that decide about each kind of failure. */
    private static final Map<Reason, String> VALUES = Map.of(
            Reason.FORBIDDEN, "config.registry and config.mirror",
            Reason.UNREACHABLE, "env for a proxy, and ca for a private CA",
            Reason.UNSIGNED, "config.policy",
            Reason.STORE_FAILED, "state");

    private final Path socket;
    private final Path state;
    private final AllowList allowList;
    private final PublishList publishList;
    private final NamespaceLimits limits;
    private final TokenServers servers;
    private final Map<String, String> environment;

    /** Receives the progress of a download, and may delay the steps of a mount. */
    interface Steps {
        /** The newest that kubelet has sent. */
        PodCredentials credentials();

        MountProgress progress();

        EarlyMount.Status status();

        void beforeDownload() throws InterruptedException;

        void beforeMount() throws InterruptedException;

        /** An early volume is mounted, and its download follows. */
        void mountedEarly() throws InterruptedException;

        /** The download of an early volume has failed. */
        void beforeRetry(Status failure, Duration pause) throws InterruptedException;
    }

    /** @param environment only its proxies and CAs are used */
    public CsiVolumes(
            Path socket,
            Path state,
            AllowList allowList,
            PublishList publishList,
            NamespaceLimits limits,
            TokenServers servers,
            Map<String, String> environment) {
        this.servers = servers;
        this.limits = limits;
        this.socket = socket;
        this.state = state;
        this.allowList = allowList;
        this.publishList = publishList;
        this.environment = environment;
    }

    /** See {@link NamespaceLimits#load}. */
    void load(Path pods) throws IOException {
        limits.load(pods);
    }

    /** @param folders where the driver and the daemon meet */
    PublishingVolumes publishing(Path folders) {
        return new PublishingVolumes(folders, socket, namespace -> publishList.rights(namespace, allowList));
    }

    /** Fails if the Pod may not name this source. Asks no server. */
    void check(Volume volume) throws StatusException {
        var _ = allowedName(volume);
    }

    /** The name to download. */
    private String allowedName(Volume volume) throws StatusException {
        String name = volume.source();
        Reference source = Reference.parse(name);
        if (!(source instanceof Reference.Bucket bucket && bucket.provider() == Reference.Bucket.Provider.S3)
                && (volume.endpoint().isPresent() || volume.region().isPresent())) {
            throw Volume.invalid("endpoint and region need a source with s3://");
        }
        if (source instanceof Reference.Bucket objects) {
            return allowedObjects(
                    volume, objects.withAccount(volume.credentials().secrets()));
        }
        if (volume.version().isPresent() || !volume.credentials().identity().isEmpty()) {
            throw Volume.invalid(
                    "identity and version need a bucket as the source. For a model or an image, write NAME@VERSION");
        }
        if (source instanceof Reference.Model || (source instanceof Reference.Image image && image.isInRegistry())) {
            return name; // the origin decides, with the Pod's own secret
        }
        if (!canBeAllowed(source, name)) {
            throw Volume.invalid(
                    "the source must be hf://org/model, registry/repository:tag, a bucket's folder, a URL, ring://NAME"
                            + " or a whole digest");
        }
        allowList.check(volume.namespace(), name);
        return name;
    }

    /** If only the folder is allowed, a name without a final slash cannot mean an object. */
    private String allowedObjects(Volume volume, Reference.Bucket objects) throws StatusException {
        String folder;
        try {
            folder = objects.asFolder().text();
        } catch (IllegalArgumentException e) {
            throw Volume.invalid(String.valueOf(e.getMessage()));
        }
        String name =
                allowList.allows(volume.namespace(), objects.text()) || !allowList.allows(volume.namespace(), folder)
                        ? objects.text()
                        : folder;
        allowList.check(volume.namespace(), name);
        if (volume.endpoint().isPresent()) {
            allowList.check(volume.namespace(), volume.endpoint().get().toString());
        }
        return name;
    }

    /** Checks what the name has turned out to be, before a file is downloaded. */
    private void checkListed(Volume volume, MountSource source) throws StatusException, IOException {
        Optional<BucketFiles> folder = source.listing().objects().filter(BucketFiles::isFolder);
        if (folder.isPresent() && !new Reference.Bucket(source.name()).isFolder()) {
            allowList.check(volume.namespace(), folder.get().name());
        }
        if (volume.version().isPresent()) {
            String wanted = volume.version().get();
            BucketFiles files =
                    folder.orElseThrow(() -> Volume.invalid("version needs a folder. For one file, use sha256"));
            if (!files.version().startsWith(wanted) && !files.wholeVersion().startsWith(wanted)) {
                throw new IOException("the folder has the version " + files.version() + " instead of " + wanted
                        + ": change the attribute version, or name a folder that has the wanted files");
            }
        }
    }

    /** The allow list compares text, so a source has only one spelling, and is never abbreviated. */
    private static boolean canBeAllowed(Reference source, String typed) {
        return switch (source) {
            case Reference.Url _, Reference.Published _ -> source.text().equals(typed) && typed.matches("\\w+://.+");
            case Reference.Blob _ -> Digest.tryParse(typed).isPresent();
            default -> false;
        };
    }

    /**
     * Mounts a volume, and returns its version. One that was mounted before a reboot gets the same folder again, or else the same
     * version from its origin. For an early volume, this returns when it is complete.
     */
    String mount(Volume volume, boolean isOnRecord, Steps steps) throws StatusException, InterruptedException {
        // runc clears the read-only flag of a bind mount if the Pod does not ask for it.
        Mounter.Readers readers =
                new Mounter.Readers(Optional.empty(), false, volume.readOnly() ? MountType.BIND : MountType.OVERLAY);
        try {
            if (!isOnRecord || !mountAgain(volume, readers, steps)) {
                if (volume.isEarly()) {
                    fill(volume, readers, steps);
                } else {
                    download(volume, readers, steps);
                }
            }
            return volume.recordedVersion().orElse("unchanged");
        } catch (IOException | UncheckedIOException e) {
            throw failure(volume, e);
        }
    }

    private boolean mountAgain(Volume volume, Mounter.Readers readers, Steps steps)
            throws IOException, InterruptedException {
        try (ControlClient daemon = ControlClient.open(socket);
                Mounter mounter = new Mounter(daemon, socket, state, SCOPE)) {
            boolean isMounted = mounter.mountAgain(volume.point(), readers, steps::beforeMount);
            if (isMounted && volume.warm()) {
                mounter.readAhead(volume.point());
            }
            return isMounted;
        }
    }

    private void download(Volume volume, Mounter.Readers readers, Steps steps)
            throws IOException, StatusException, InterruptedException {
        if (volume.recordedVersion().isEmpty()) {
            steps.beforeDownload();
        }
        try (VolumeAttempt attempt = attempt(volume, steps)) {
            var _ = attempt.mounter()
                    .mount(
                            source(volume, attempt),
                            volume.layout(),
                            volume.point(),
                            readers,
                            attempt.events(),
                            (version, ofContent) -> {
                                attempt.requireVersion(version, ofContent);
                                steps.beforeMount();
                                attempt.record(version, ofContent);
                            });
        }
    }

    /** kubelet does not call again for a volume that is mounted, so failures are retried here. */
    private void fill(Volume volume, Mounter.Readers readers, Steps steps)
            throws IOException, StatusException, InterruptedException {
        try (EarlyMount early = new EarlyMount(socket, volume.point(), volume.layout(), readers, steps.status())) {
            for (Duration pause = RETRY_PAUSE_MIN; ; pause = Comparators.min(pause.multipliedBy(2), RETRY_PAUSE_MAX)) {
                try (VolumeAttempt attempt = attempt(volume, steps)) {
                    if (!early.resume(attempt.mounter())) {
                        var _ = early.fill(attempt.mounter(), source(volume, attempt), attempt.events(), attempt);
                    }
                    return;
                } catch (IOException | RuntimeException | StatusException e) {
                    if (!MountTable.has(volume.point())) {
                        throw e;
                    }
                    Status status = failure(volume, e).getStatus();
                    pause = status.getCode() == Status.Code.UNAVAILABLE ? RETRY_PAUSE_MIN : pause;
                    steps.beforeRetry(status, pause);
                }
            }
        }
    }

    private VolumeAttempt attempt(Volume volume, Steps steps) throws IOException {
        S3Session.Account attributes = new S3Session.Account(volume.region(), volume.endpoint());
        return new VolumeAttempt(
                volume,
                steps,
                socket,
                daemon -> new Mounter(daemon, socket, state, SCOPE),
                limits,
                new BucketLister(
                        Map.of(),
                        provider ->
                                BucketProviders.ofPod(provider, environment, attributes, servers, steps::credentials)));
    }

    private MountSource source(Volume volume, VolumeAttempt attempt) throws IOException, StatusException {
        String allowed = allowedName(volume);
        ResolveRequest options = ResolveRequest.newBuilder()
                .setTenantDockerConfig(volume.secret(".dockerconfigjson").orElse(""))
                .setWillRead(volume.warm())
                .setTenantNamespace(volume.namespace())
                .setTenantNameAllowed(allowList.allowsAsPublished(volume.namespace(), allowed))
                .setTenantServerAllowed(volume.endpoint().stream()
                        .allMatch(server -> allowList.namesServer(volume.namespace(), server)))
                .build();
        String name =
                attempt.earlier().map(version -> ExactName.of(allowed, version)).orElse(allowed);
        PullRequests requests =
                new PullRequests(options, volume.filter(), () -> token(volume).orElse(""));
        MountSource source = MountSource.of(
                        name,
                        volume.sha256(),
                        requests,
                        attempt.buckets(),
                        new ShareLister(socket, Optional.empty(), _ -> {}))
                .withPath(volume.path());
        checkListed(volume, source);
        attempt.expect(source);
        return source;
    }

    private static Optional<String> token(Volume volume) {
        return volume.secret("HF_TOKEN").or(() -> volume.secret("token"));
    }

    private StatusException failure(Volume volume, Exception e) {
        return switch (e) {
            case StatusException status -> status;
            case UncheckedIOException unchecked -> explain(volume, Objects.requireNonNull(unchecked.getCause()));
            case IOException checked -> explain(volume, checked);
            default -> Publication.defect(volume, e).asException();
        };
    }

    private StatusException explain(Volume volume, IOException e) {
        String message = Mounter.describe(e);
        CommandFailed failure =
                e instanceof CommandFailed failed ? failed : new CommandFailed(ExitCode.FAILED, message);
        int exitCode = failure.exitCode();
        // These failures name what was refused or is missing.
        String cause =
                failure.is(Reason.DENIED) || exitCode == ExitCode.NOT_FOUND || message.startsWith(volume.source())
                        ? message
                        : volume + ": " + message;
        if (!volume.credentials().identity().isEmpty()) {
            cause = "with " + volume.credentials() + ": " + cause;
        }
        if (exitCode == ExitCode.NO_DAEMON) {
            return Status.UNAVAILABLE
                    .withDescription(volume + ": the Ringpull daemon on this node is not running")
                    .asException();
        }
        if (PullTarget.of(volume.source(), true).isModel() && failure.is(Reason.DENIED)) {
            String remedy = token(volume).isPresent()
                    ? ". The volume's token was sent: check that it is valid, and that its account has access"
                    : ". Name a Secret with the key HF_TOKEN in the volume's nodePublishSecretRef";
            return Status.PERMISSION_DENIED.withDescription(cause + remedy).asException();
        }
        boolean isUnpacking = e instanceof ArtifactLinks.DiskTooFull;
        if (isUnpacking || failure.is(Reason.STORE_FULL)) {
            String value = isUnpacking ? "config.store.min_free" : storeLimit();
            return Status.RESOURCE_EXHAUSTED
                    .withDescription(cause + inChart(value + ", or state for another disk"))
                    .asException();
        }
        String hint = PullTarget.modelHint(volume.source(), failure);
        String advice = VALUES.entrySet().stream()
                .filter(entry -> hint.isEmpty() && failure.is(entry.getKey()))
                .map(entry -> inChart(entry.getValue()))
                .findAny()
                .orElse(hint);
        Status status = switch (exitCode) {
            case ExitCode.WRONG_USAGE -> Status.INVALID_ARGUMENT;
            case ExitCode.NOT_FOUND -> Status.NOT_FOUND;
            default -> Status.FAILED_PRECONDITION;
        };
        return status.withDescription(cause + advice).asException();
    }

    private static String inChart(String values) {
        return " (in Ringpull's Helm values: " + values + ")";
    }

    /** The chart's value for the limit that binds. */
    private String storeLimit() {
        try (ControlClient daemon = ControlClient.open(socket)) {
            String key = daemon.status().getStoreLimitKey();
            return key.isEmpty() ? "config.store" : "config.store." + key;
        } catch (IOException e) {
            return "config.store";
        }
    }

    /** The number of volumes that are mounted below kubelet's folder of Pods. */
    int mounted(Path pods) throws IOException {
        Path real = Mounter.point(pods);
        return (int) MountTable.points().stream()
                .filter(point -> point.startsWith(real))
                .count();
    }

    void report(VolumeReport report) throws IOException {
        try (ControlClient daemon = ControlClient.open(socket)) {
            var _ = daemon.mounts(stub -> stub.withDeadlineAfter(DAEMON_TIMEOUT).report(report));
        }
    }

    boolean isMounted(Path target) throws IOException {
        return MountTable.has(Mounter.point(target));
    }

    /** Removes the mount, its mount point and its record, as far as they exist. Needs no daemon. */
    void unmount(Path target, Path recordFile) throws IOException {
        if (isMounted(target)) {
            Mounts.unmount(target);
        }
        Files.deleteIfExists(target);
        Files.deleteIfExists(recordFile);
    }

    /** Releases the files and pins of mounts that have ended, and makes the others survive a reboot. */
    void sweep() throws IOException {
        try (ControlClient daemon = ControlClient.open(socket);
                Mounter mounter = new Mounter(daemon, socket, state, SCOPE)) {
            try {
                var _ = mounter.sweep(DAEMON_TIMEOUT);
            } finally {
                mounter.preserve();
            }
        }
    }
}
