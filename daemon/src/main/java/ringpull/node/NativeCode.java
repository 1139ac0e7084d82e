package ringpull.node;

import io.netty.channel.epoll.Epoll;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Future;
import ringpull.core.hash.Sha256;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.host.os.Disk;
import ringpull.host.os.NativeLibraries;

/** Loads native libraries in the background during startup, because loading is slow. */
final class NativeCode {
    private final Path directory;
    private final CompletableFuture<Void> loaded;

    private NativeCode(Path directory, Runnable load) {
        this.directory = directory;
        NativeLibraries.unpackTo(directory);
        loaded = CompletableFuture.runAsync(load, Thread.ofPlatform().daemon().name("native-code")::start);
    }

    /** Starts loading libc and the hash library. Call it early, while the directory still has space to unpack them. */
    static NativeCode ofStore(Path directory) {
        return new NativeCode(directory, () -> {
            Disk.prepare();
            Sha256.fastest();
        });
    }

    /** Do not use Netty until {@link #await} returns: two threads that initialize its classes can deadlock. */
    static NativeCode ofNetty(Path directory) {
        return new NativeCode(directory, Epoll::isAvailable);
    }

    /** Reports the Java hasher. Only for {@link #ofStore}. */
    List<Problem> problems() {
        return loaded.state() != Future.State.SUCCESS
                ? List.of()
                : Sha256.problem().map(NativeCode::slowHasher).stream().toList();
    }

    private static Problem slowHasher(String why) {
        return new Problem(
                ProblemType.SLOW_HASHER,
                "blobs are verified with the Java hasher, which is several times slower than the native one (" + why
                        + "): install the package again, or build with a C compiler, and restart the daemon");
    }

    void await() throws IOException {
        try {
            loaded.join();
        } catch (CompletionException e) {
            throw new IOException(
                    "native code cannot be loaded from " + directory + ": is the disk full, or mounted noexec? "
                            + e.getCause(),
                    e);
        }
    }
}
