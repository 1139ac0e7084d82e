package ringpull.api.members;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import java.util.function.Supplier;
import ringpull.cluster.ring.RingLimits;
import ringpull.cluster.rpc.Answers;
import ringpull.core.text.Quantities;
import ringpull.v1.TakePiece;
import ringpull.v1.TakeRequest;

/**
 * Carries a request that may exceed the size of a message. The receiver acts only when it has all of it.
 *
 * @param <R> the type of the replies
 */
public final class TakePieces<R> implements StreamObserver<TakePiece> {
    private static final int PIECE_BYTES = 1 << 20;

    /** Limit for the requests that a service is receiving or working on, together. */
    public static final int BYTES_MAX = 160 << 20;

    private final ServerCallStreamObserver<R> call;
    private final Semaphore freeBytes;
    private final Answers answers;
    private final Reader<R> reader;
    private String sender = "";
    private ByteString received = ByteString.EMPTY;
    private int reservedBytes;
    private boolean isRefused;
    private Optional<Thread> worker = Optional.empty();

    /** Parses a whole request, and returns the work that answers it. */
    public interface Reader<R> {
        Answers.LongWork<R> read(ByteString request, String sender) throws InvalidProtocolBufferException;
    }

    private TakePieces(ServerCallStreamObserver<R> call, Semaphore freeBytes, Answers answers, Reader<R> reader) {
        this.call = call;
        this.freeBytes = freeBytes;
        this.answers = answers;
        this.reader = reader;
        call.setOnCloseHandler(() -> freeBytes.release(reservedBytes));
        call.setOnCancelHandler(() -> {
            worker.ifPresent(Thread::interrupt);
            freeBytes.release(reservedBytes);
        });
    }

    /**
     * Receives one request.
     *
     * @param admit describes the sender, or refuses it before any piece takes memory
     */
    public static <R> StreamObserver<TakePiece> receive(
            StreamObserver<R> caller, Supplier<String> admit, Semaphore freeBytes, Answers answers, Reader<R> reader) {
        TakePieces<R> pieces = new TakePieces<>((ServerCallStreamObserver<R>) caller, freeBytes, answers, reader);
        try {
            pieces.sender = admit.get();
        } catch (StatusRuntimeException e) {
            pieces.refuse(e.getStatus());
        }
        return pieces;
    }

    public static boolean fitsOneMessage(TakeRequest request) {
        return request.getSerializedSize() < RingLimits.MESSAGE_BYTES - 1_024;
    }

    /** Sends a request, and returns after the last reply. */
    public static <R> void send(BlockingClientCall<TakePiece, R> call, ByteString bytes, Consumer<R> replies) {
        try {
            boolean isOpen = true;
            for (int from = 0; isOpen && from < bytes.size(); from += PIECE_BYTES) {
                isOpen = call.write(TakePiece.newBuilder()
                        .setData(bytes.substring(from, Math.min(bytes.size(), from + PIECE_BYTES)))
                        .build());
            }
            call.halfClose();
            while (call.hasNext()) {
                replies.accept(call.read());
            }
        } catch (StatusException e) {
            throw e.getStatus().asRuntimeException();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw Status.CANCELLED.withCause(e).asRuntimeException();
        } finally {
            call.cancel("the sender has ended the call", null);
        }
    }

    private void refuse(Status why) {
        if (!isRefused) {
            isRefused = true;
            call.onError(why.asRuntimeException());
        }
    }

    @Override
    public void onNext(TakePiece piece) {
        if (!isRefused && freeBytes.tryAcquire(piece.getData().size())) {
            reservedBytes += piece.getData().size();
            received = received.concat(piece.getData());
        } else {
            refuse(Status.RESOURCE_EXHAUSTED.withDescription(
                    "it takes over at most " + Quantities.bytes(BYTES_MAX) + " of file lists at a time"));
        }
    }

    @Override
    public void onCompleted() {
        try {
            if (!isRefused) {
                worker = Optional.of(answers.unstarted(call, reader.read(received, sender)));
                worker.get().start();
            }
        } catch (InvalidProtocolBufferException e) {
            refuse(Status.INVALID_ARGUMENT.withDescription("the list of blobs is malformed"));
        }
        received = ByteString.EMPTY;
    }

    @Override
    public void onError(Throwable cancelled) {
        // The cancel handler has run.
    }
}
