package ringpull.cluster.rpc;

import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import ringpull.store.StoreFull;

/** Answers the calls of commands, and limits how many run at once. */
public final class Answers {

    private static final int CALLS_MAX = 32;

    private final int callsMax;
    private final Semaphore calls;

    public Answers() {
        this(CALLS_MAX);
    }

    public Answers(int callsMax) {
        this.callsMax = callsMax;
        this.calls = new Semaphore(callsMax);
    }

    public interface Work<T> {
        T run() throws IOException, StoreFull, InterruptedException;
    }

    public <T> void send(StreamObserver<T> caller, Work<T> work) {
        if (!calls.tryAcquire()) {
            caller.onError(Status.RESOURCE_EXHAUSTED
                    .withDescription(callsMax + " commands are already running: try again later")
                    .asRuntimeException());
            return;
        }
        try {
            CallFailures.ADMIN.answer(caller, work::run);
        } finally {
            calls.release();
        }
    }

    /** Work that reports its progress. */
    public interface LongWork<T> {
        /** @param progress thread-safe; drops what a slow caller is not ready for */
        T run(Consumer<T> progress) throws IOException, StoreFull, InterruptedException;
    }

    /** Like {@link #send}, but a caller that disconnects interrupts the work. gRPC reports that only after this method has returned. */
    public <T> void stream(StreamObserver<T> caller, LongWork<T> work) {
        ServerCallStreamObserver<T> call = (ServerCallStreamObserver<T>) caller;
        Thread thread = unstarted(call, work);
        call.setOnCancelHandler(thread::interrupt);
        thread.start();
    }

    /** Creates the thread that answers a call. */
    public <T> Thread unstarted(ServerCallStreamObserver<T> call, LongWork<T> work) {
        return Thread.ofVirtual()
                .name("admin")
                .unstarted(() -> send(
                        call,
                        () -> work.run(event -> {
                            synchronized (call) {
                                if (call.isReady()) {
                                    call.onNext(event);
                                }
                            }
                        })));
    }

    /** The failure of a command that cannot run in the current state. */
    public static StatusRuntimeException refusal(String why) {
        return Status.FAILED_PRECONDITION.withDescription(why).asRuntimeException();
    }
}
