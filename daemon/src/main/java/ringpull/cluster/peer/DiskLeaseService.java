package ringpull.cluster.peer;

import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.Optional;
import java.util.UUID;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.core.blob.Digest;
import ringpull.transport.ChunkSource;
import ringpull.transport.nvmeof.DiskLease;
import ringpull.transport.nvmeof.Exports;
import ringpull.transport.session.Session;
import ringpull.v1.NvmeofGrpc;
import ringpull.v1.NvmeofLease;
import ringpull.v1.NvmeofLeaseRequest;
import ringpull.v1.NvmeofLoad;
import ringpull.v1.NvmeofLoadRequest;
import ringpull.v1.NvmeofReleaseRequest;
import ringpull.v1.NvmeofReleased;

/** Handles other members' requests to lease blobs as NVMe-oF disks. Refuses them if this node exports none. */
public final class DiskLeaseService extends NvmeofGrpc.NvmeofImplBase {
    private static final String NOT_HERE = "this member shows no blobs over NVMe-oF";

    private final BooleanSupplier isShortOfCpu;
    private final Optional<Exports> exports;

    /**
     * @param exports exports the blobs; empty if this node does not serve NVMe-oF
     */
    public DiskLeaseService(Optional<Exports> exports, BooleanSupplier isShortOfCpu) {
        this.exports = exports;
        this.isShortOfCpu = isShortOfCpu;
    }

    @Override
    public void lease(NvmeofLeaseRequest request, StreamObserver<NvmeofLease> responses) {
        Optional<String> caller = ControlPort.caller();
        if (exports.isEmpty() || caller.isEmpty()) {
            refuse(responses, Status.FAILED_PRECONDITION, NOT_HERE);
            return;
        }
        if (request.getDigest().size() != Digest.SIZE_BYTES
                || request.getSession().size() != Session.ID_BYTES) {
            refuse(responses, Status.INVALID_ARGUMENT, "no such blob or session");
            return;
        }
        try {
            Optional<DiskLease> lease = exports.get()
                    .lease(
                            caller.get(),
                            HexFormat.of().formatHex(request.getSession().toByteArray()),
                            Digest.ofBytes(request.getDigest().toByteArray()));
            if (lease.isEmpty()) {
                refuse(responses, Status.NOT_FOUND, "the blob is not held here whole");
                return;
            }
            responses.onNext(write(lease.get()));
            responses.onCompleted();
        } catch (Exports.Refused e) {
            refuse(responses, Status.FAILED_PRECONDITION, e.getMessage());
        } catch (ChunkSource.Busy e) {
            refuse(responses, Status.RESOURCE_EXHAUSTED, e.getMessage());
        } catch (IOException e) {
            refuse(responses, Status.UNAVAILABLE, "the blob cannot be exported; see the serving node's log");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            refuse(responses, Status.UNAVAILABLE, "this member is stopping");
        }
    }

    private static NvmeofLease write(DiskLease lease) {
        return NvmeofLease.newBuilder()
                .setFabric(lease.endpoint().fabric().word())
                .setPort(lease.endpoint().port())
                .setNamespace(DiskLeases.bytes(lease.namespace()))
                .setOffset(lease.offset())
                .setSizeBytes(lease.sizeBytes())
                .setLifetimeMillis(lease.lifetime().toMillis())
                .build();
    }

    @Override
    public void release(NvmeofReleaseRequest request, StreamObserver<NvmeofReleased> responses) {
        Optional<String> caller = ControlPort.caller();
        if (exports.isPresent()
                && caller.isPresent()
                && request.getSession().size() == Session.ID_BYTES
                && request.getNamespace().size() == DiskLeases.UUID_BYTES) {
            ByteBuffer name = request.getNamespace().asReadOnlyByteBuffer();
            exports.get()
                    .release(
                            caller.get(),
                            HexFormat.of().formatHex(request.getSession().toByteArray()),
                            new UUID(name.getLong(), name.getLong()));
        }
        responses.onNext(NvmeofReleased.getDefaultInstance());
        responses.onCompleted();
    }

    @Override
    public void load(NvmeofLoadRequest request, StreamObserver<NvmeofLoad> responses) {
        if (exports.isEmpty() || ControlPort.caller().isEmpty()) {
            refuse(responses, Status.FAILED_PRECONDITION, NOT_HERE);
            return;
        }
        responses.onNext(
                NvmeofLoad.newBuilder().setCpuShort(isShortOfCpu.getAsBoolean()).build());
        responses.onCompleted();
    }

    private static void refuse(StreamObserver<?> responses, Status status, @Nullable String why) {
        responses.onError(status.withDescription(String.valueOf(why)).asRuntimeException());
    }
}
