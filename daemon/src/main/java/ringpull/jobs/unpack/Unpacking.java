package ringpull.jobs.unpack;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.FutureTask;
import ringpull.catalog.grant.PrivateImages;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.resolve.Permit;
import ringpull.catalog.signature.ImageSignatures;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.manifest.MalformedManifest;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.metrics.Meters;
import ringpull.core.text.Problem;
import ringpull.core.text.Quantities;
import ringpull.core.trace.Journal;
import ringpull.fetch.Blobs;
import ringpull.host.unpack.ChainIds;
import ringpull.host.unpack.Outcome;
import ringpull.host.unpack.UnpackState.Decline;
import ringpull.host.unpack.UnpackerClient;
import ringpull.host.unpack.UnpackerClient.Purpose;
import ringpull.store.FileBlobStore;
import ringpull.v1.StatusReply;
import ringpull.v1.UnpackReply;

/** Makes containerd's snapshots through the unpacker. It is switched on while the unpacker's socket exists. Thread-safe. */
public final class Unpacking {
    final Services services;
    final UnpackReport report;

    /**
     * @param socket the unpacker's socket
     * @param bytesMin a pull is not held for fewer missing bytes
     * @param blobs the blobs that clients get without a grant
     */
    public record Services(
            Path socket,
            long bytesMin,
            FileBlobStore store,
            Blobs blobs,
            ContentPulls pulls,
            PrivateImages privateImages,
            Optional<ImageSignatures> signatures,

            Timeouts timeouts) {}

    public Unpacking(Services services, Journal journal, Meters meters) {
        this.services = services;
        this.report = new UnpackReport(journal, meters);
    }

    boolean isOn() {
        return Files.exists(services.socket);
    }

    public HeldPulls pulls(MissingContent missing) {
        return new HeldPulls(this, services, report, missing);
    }

    /** Returns why no image can be unpacked now. */
    Optional<Decline> trouble() throws InterruptedException {
        try {
            return ask(UnpackerClient::probe);
        } catch (IOException e) {
            return Optional.of(unavailable(e));
        }
    }

    static Decline unavailable(IOException cause) {
        return new Decline(Outcome.UNAVAILABLE, String.valueOf(cause.getMessage()));
    }

    interface Conversation<T> {
        T with(UnpackerClient unpacker) throws IOException, InterruptedException;
    }

    /** Uses a platform thread, because calls to the unpacker block in native code. */
    <T> T ask(Conversation<T> conversation) throws IOException, InterruptedException {
        FutureTask<T> call = new FutureTask<>(() -> {
            try (UnpackerClient unpacker = UnpackerClient.connect(services.socket)) {
                return conversation.with(unpacker);
            }
        });
        Thread.ofPlatform().daemon().name("unpacker-call").start(call);
        try {
            return Tasks.result(call, Tasks.only(IOException.class));
        } finally {
            call.cancel(true);
        }
    }

    /** Empty if the unpacker is switched off. */
    public Optional<StatusReply.Unpacker> status() {
        return isOn() ? Optional.of(report.counts()) : Optional.empty();
    }

    public List<Problem> problems() {
        return report.problems(isOn());
    }

    /** Unpacks a stored image that containerd has imported. */
    public UnpackReply imported(ImageName name, Permit permit, String namespace)
            throws PullFailed, InterruptedException {
        Optional<StoredImage> found;
        try {
            found = isOn() ? StoredImage.read(services, name, permit.privateDigests()) : Optional.empty();
        } catch (PullFailed e) {
            if (e.reason() != Reason.NO_PLATFORM) {
                throw e;
            }
            found = Optional.empty();
        }
        if (found.isEmpty()) {
            return UnpackReply.getDefaultInstance();
        }
        StoredImage image = found.get();
        Digest config = image.layers().config().digest();
        ImageRun.Result result = run(image, new Purpose.Import(namespace, config));
        return UnpackReply.newBuilder()
                .setLayers(image.diffIds().size())
                .setUnpacked(result.snapshots() - result.present())
                .setConfig(config.toString())
                .setSnapshot(
                        result.snapshots() == 0
                                ? ""
                                : ChainIds.of(image.diffIds())
                                        .get(result.snapshots() - 1)
                                        .toString())
                .setDeclined(result.declined()
                        .map(why -> why.outcome() + ": " + why.detail())
                        .orElse(""))
                .build();
    }

    /** Adds the fix to the reason why an image was not unpacked in advance. */
    String explain(Decline why) throws InterruptedException {
        if (!isOn()) {
            return "the node has no unpacker running: start it there with ringpull setup containerd --unpack, or the"
                    + " chart's value containerd.unpack";
        }
        String fix = switch (why.outcome()) {
            case NO_SPACE -> spaceAdvice();
            case STORE_FULL -> "then run the command again";
            case BUSY, CANCELLED, NOT_DOWNLOADED -> "run the command again";
            case UNAVAILABLE, FAILED, STALLED -> "check the logs of the unpacker and containerd";
            case MALFORMED, MISMATCH -> "build the image again, because containerd refuses it too";
            default -> "leave out --unpack, and containerd unpacks the rest at the first start";
        };
        return why.detail() + " (" + why.outcome() + "): " + fix;
    }

    private String spaceAdvice() throws InterruptedException {
        long unusedBytes;
        try {
            unusedBytes = ask(UnpackerClient::unusedImageBytes);
        } catch (IOException e) {
            unusedBytes = 0;
        }
        return unusedBytes == 0
                ? "free space on containerd's disk, or lower the unpacker's --min-free"
                : "unused images take " + Quantities.bytes(unusedBytes) + ", so lower kubelet's"
                        + " imageGCHighThresholdPercent and imageGCLowThresholdPercent, or set imageMaximumGCAge";
    }

    static Optional<ManifestJson.Parsed> parse(Digest digest, byte[] manifest) {
        try {
            return Optional.of(ManifestJson.parse(digest, ByteBuffer.wrap(manifest), ""));
        } catch (MalformedManifest e) {
            return Optional.empty();
        }
    }

    ImageRun.Result run(StoredImage image, Purpose purpose) throws InterruptedException {
        try (ImageRun run = new ImageRun(
                        services,
                        report,
                        image.layers(),
                        image.diffIds(),
                        new ClientToken(Optional.empty(), false),
                        services.timeouts().of(Wait.UNPACK_STALL),
                        _ -> {})
                .start(purpose)) {
            Optional<ImageRun.Result> result = Optional.empty();
            while (result.isEmpty()) {
                result = run.await(services.timeouts().of(Wait.UNPACK_STALL));
            }
            return result.get();
        }
    }
}
