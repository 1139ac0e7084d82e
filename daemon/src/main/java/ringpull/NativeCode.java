package ringpull;

import io.netty.channel.epoll.Epoll;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import ringpull.core.hash.Sha256;
import ringpull.host.os.Disk;
import ringpull.host.os.NativeLibraries;

/** Native code that is loaded beside the rest of a daemon's start, since it takes a while. */
final class NativeCode {
    private final Path directory;
    private final CompletableFuture<Void> loaded;

    private NativeCode(Path directory, Runnable load) {
        this.directory = directory;
        NativeLibraries.unpackTo(directory);
        loaded = CompletableFuture.runAsync(load, Thread.ofPlatform().daemon().name("native-code")::start);
    }

    /** Begins to load libc and the hashes; now, while the directory has room to unpack what they need. */
    static NativeCode ofStore(Path directory) {
        return new NativeCode(directory, () -> {
            Disk.prepare();
            Sha256.fastest();
        });
    }

    /** Use no class of Netty until {@link #await} returns: two threads that initialize them may wait for each other. */
    static NativeCode ofNetty(Path directory) {
        return new NativeCode(directory, Epoll::isAvailable);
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
