package ringpull.host.containerd;

import com.google.protobuf.ByteString;
import com.google.protobuf.FieldMask;
import com.google.protobuf.UnsafeByteOperations;
import containerd.services.content.v1.AbortRequest;
import containerd.services.content.v1.ContentGrpc;
import containerd.services.content.v1.Info;
import containerd.services.content.v1.InfoRequest;
import containerd.services.content.v1.UpdateRequest;
import containerd.services.content.v1.WriteAction;
import containerd.services.content.v1.WriteContentRequest;
import containerd.services.content.v1.WriteContentResponse;
import containerd.services.images.v1.CreateImageRequest;
import containerd.services.images.v1.GetImageRequest;
import containerd.services.images.v1.Image;
import containerd.services.images.v1.ImagesGrpc;
import containerd.services.images.v1.UpdateImageRequest;
import containerd.services.leases.v1.CreateRequest;
import containerd.services.leases.v1.DeleteRequest;
import containerd.services.leases.v1.LeasesGrpc;
import containerd.types.Descriptor;
import io.grpc.Channel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.AbstractStub;
import io.grpc.stub.BlockingClientCall;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongConsumer;
import java.util.function.UnaryOperator;
import ringpull.core.blob.Digest;

/**
 * Writes content into one containerd namespace, under a lease. Blobs passed to {@link #write}, new or existing, are
 * retained until {@link #close}. containerd then garbage-collects those that no image references. Used by one thread,
 * but any thread may close it.
 */
public final class LeasedContent implements AutoCloseable {
    static final Metadata.Key<String> LEASE = Metadata.Key.of("containerd-lease", Metadata.ASCII_STRING_MARSHALLER);

    /** The lifetime that containerd gives the leases of its own pulls. */
    private static final Duration LEASE_MAX = Duration.ofHours(24);

    private static final long ANSWER_SECONDS_MAX = 30;

    /** Long, because containerd syncs a whole layer before it responds. */
    private static final long WRITE_SECONDS_MAX = 600;

    private static final int STEP_BYTES = 1 << 20;

    private final ContainerdChannel connection;
    private final Channel channel;
    private final String lease;
    private final AtomicBoolean ended = new AtomicBoolean();

    /** Supplies a blob's bytes. */
    public interface Source {
        InputStream open() throws IOException, InterruptedException;
    }

    private interface Call<T> {
        T run() throws StatusException;
    }

    private LeasedContent(ContainerdChannel connection, String namespace, String lease) {
        this.connection = connection;
        this.lease = lease;
        Metadata headers = new Metadata();
        headers.put(ContainerdChannel.NAMESPACE, namespace);
        headers.put(LEASE, lease);
        this.channel = connection.with(headers);
    }

    /** @throws IOException if containerd is unreachable, or this user may not access it */
    public static LeasedContent open(Path socket, String namespace) throws IOException {
        return open(socket, namespace, LEASE_MAX);
    }

    /** @param lifetime of the lease, in case this process is killed */
    public static LeasedContent open(Path socket, String namespace, Duration lifetime) throws IOException {
        String lease = "ringpull-" + UUID.randomUUID();
        LeasedContent content = new LeasedContent(ContainerdChannel.open(socket), namespace, lease);
        String end =
                Instant.now().plus(lifetime).truncatedTo(ChronoUnit.SECONDS).toString();
        try {
            var _ = content.call(() -> withDeadline(LeasesGrpc.newBlockingV2Stub(content.channel))
                    .create(CreateRequest.newBuilder()
                            .setId(lease)
                            .putLabels("containerd.io/gc.expire", end)
                            .build()));
        } catch (IOException e) {
            content.connection.close();
            throw e;
        }
        return content;
    }

    /**
     * Writes a blob, unless containerd already has it.
     *
     * @param progress receives the number of bytes written so far
     * @return whether the blob was written
     */
    public boolean write(Digest digest, long sizeBytes, Source source, LongConsumer progress)
            throws IOException, InterruptedException {
        String ref = "ringpull-" + digest;
        BlockingClientCall<WriteContentRequest, WriteContentResponse> call =
                ContentGrpc.newBlockingV2Stub(channel).write();
        try {
            long there = ask(
                    call,
                    WriteAction.STAT,
                    request -> request.setRef(ref).setTotal(sizeBytes).setExpected(digest.toString()));
            // The ingest is complete at once if another namespace has the blob. A partial one is overwritten.
            if (there != sizeBytes) {
                try (InputStream bytes = source.open()) {
                    copy(bytes, sizeBytes, call, progress);
                }
            }
            ask(call, WriteAction.COMMIT, request -> request.setOffset(sizeBytes));
            return true;
        } catch (StatusException e) {
            if (ended.get()) {
                throw new InterruptedException("the lease has ended");
            }
            Status status = e.getStatus();
            if (status.getCode() == Status.Code.ALREADY_EXISTS) {
                return false;
            }
            if (status.getCode() == Status.Code.FAILED_PRECONDITION) {
                call(() -> withDeadline(ContentGrpc.newBlockingV2Stub(channel))
                        .abort(AbortRequest.newBuilder().setRef(ref).build()));
                throw new IOException(
                        "containerd rejected " + digest + " (" + status.getDescription() + "): run this again", e);
            }
            if (String.valueOf(status.getDescription()).contains("locked")) {
                throw new IOException(
                        "another command is writing " + digest
                                + " into containerd: run this again when it has finished",
                        e);
            }
            throw connection.failure(status, e);
        } catch (TimeoutException e) {
            throw new IOException(
                    "containerd has written nothing for " + WRITE_SECONDS_MAX + " s: check its disk and its log", e);
        } finally {
            call.cancel("ended", null);
        }
    }

    private static void copy(
            InputStream bytes,
            long sizeBytes,
            BlockingClientCall<WriteContentRequest, WriteContentResponse> call,
            LongConsumer progress)
            throws IOException, InterruptedException, StatusException, TimeoutException {
        byte[] step = new byte[(int) Math.min(STEP_BYTES, sizeBytes)];
        for (long offset = 0; offset < sizeBytes; ) {
            long at = offset;
            int count = bytes.readNBytes(step, 0, (int) Math.min(STEP_BYTES, sizeBytes - offset));
            if (count == 0) {
                throw new IOException("the daemon sent only " + offset + " of " + sizeBytes + " bytes: run this again");
            }
            // The array is filled again only after containerd has answered.
            ByteString data = UnsafeByteOperations.unsafeWrap(step, 0, count);
            ask(call, WriteAction.WRITE, request -> request.setOffset(at).setData(data));
            offset += count;
            progress.accept(offset);
        }
    }

    /** Sends one request, and returns the number of bytes written so far. */
    private static long ask(
            BlockingClientCall<WriteContentRequest, WriteContentResponse> call,
            WriteAction action,
            UnaryOperator<WriteContentRequest.Builder> more)
            throws InterruptedException, StatusException, TimeoutException {
        WriteContentRequest request =
                more.apply(WriteContentRequest.newBuilder().setAction(action)).build();
        call.write(request, WRITE_SECONDS_MAX, TimeUnit.SECONDS);
        return call.read(WRITE_SECONDS_MAX, TimeUnit.SECONDS).getOffset();
    }

    Map<String, String> labels(Digest digest) throws IOException {
        InfoRequest request =
                InfoRequest.newBuilder().setDigest(digest.toString()).build();
        return call(() -> withDeadline(ContentGrpc.newBlockingV2Stub(channel)).info(request))
                .getInfo()
                .getLabelsMap();
    }

    /**
     * Ends the lease of a layer that a manifest keeps. The layer gets the manifest's source repositories, as in a pull. Nothing is left
     * to delete, so containerd need not collect garbage.
     */
    public void handOver(Digest layer, Digest manifest) throws IOException {
        Map<String, String> sources = ContentLabels.missingSources(labels(layer), labels(manifest));
        if (!sources.isEmpty()) {
            label(layer, sources);
        }
        end(false);
    }

    /** Adds labels, replacing any that have the same keys. */
    void label(Digest digest, Map<String, String> labels) throws IOException {
        FieldMask.Builder mask = FieldMask.newBuilder();
        labels.keySet().forEach(key -> mask.addPaths("labels." + key));
        UpdateRequest request = UpdateRequest.newBuilder()
                .setInfo(Info.newBuilder().setDigest(digest.toString()).putAllLabels(labels))
                .setUpdateMask(mask)
                .build();
        call(() -> withDeadline(ContentGrpc.newBlockingV2Stub(channel)).update(request));
    }

    /**
     * Points a name at this image. An existing record keeps its labels, such as the one that pins it. A new record has none:
     * the CRI plugin sees its event, adds the record for the image ID, and then labels it as managed.
     */
    void name(String name, Descriptor target) throws IOException {
        Image image = Image.newBuilder().setName(name).setTarget(target).build();
        ImagesGrpc.ImagesBlockingV2Stub images = ImagesGrpc.newBlockingV2Stub(channel);
        boolean created = call(() -> {
            try {
                var _ = withDeadline(images)
                        .create(CreateImageRequest.newBuilder().setImage(image).build());
                return true;
            } catch (StatusException e) {
                if (e.getStatus().getCode() == Status.Code.ALREADY_EXISTS) {
                    return false;
                }
                throw e;
            }
        });
        if (!created) {
            GetImageRequest get = GetImageRequest.newBuilder().setName(name).build();
            Descriptor means =
                    call(() -> withDeadline(images).get(get)).getImage().getTarget();
            if (!means.getDigest().equals(target.getDigest())) {
                call(() -> withDeadline(images)
                        .update(UpdateImageRequest.newBuilder()
                                .setImage(image)
                                .setUpdateMask(FieldMask.newBuilder().addPaths("target"))
                                .build()));
            }
        }
    }

    private static <S extends AbstractStub<S>> S withDeadline(S stub) {
        return stub.withDeadlineAfter(ANSWER_SECONDS_MAX, TimeUnit.SECONDS);
    }

    private <T> T call(Call<T> call) throws IOException {
        try {
            return call.run();
        } catch (StatusException e) {
            throw connection.failure(e.getStatus(), e);
        }
    }

    /** Releases the lease, and waits until containerd has deleted the unreferenced content. */
    @Override
    public void close() throws IOException {
        end(true);
    }

    private void end(boolean collects) throws IOException {
        if (ended.getAndSet(true)) {
            return;
        }
        try {
            call(() -> withDeadline(LeasesGrpc.newBlockingV2Stub(channel))
                    .delete(DeleteRequest.newBuilder()
                            .setId(lease)
                            .setSync(collects)
                            .build()));
        } finally {
            connection.close();
        }
    }
}
