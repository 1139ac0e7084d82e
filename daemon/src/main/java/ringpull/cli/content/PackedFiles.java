package ringpull.cli.content;

import java.io.EOFException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import ringpull.core.blob.Chain;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Pools;
import ringpull.core.limits.Tasks;
import ringpull.host.os.Consistency;
import ringpull.host.os.Descriptor;
import ringpull.volume.list.FolderFiles;
import ringpull.volume.list.Pack;

/** Reads the files of packs on several threads, a few packs ahead of the caller. Used by one thread. */
final class PackedFiles implements AutoCloseable {
    private static final int THREADS = 4;

    private final ExecutorService threads = Pools.platform("pack", THREADS);

    private final Iterator<Pack> unread;
    private final Deque<Future<Read>> ahead = new ArrayDeque<>();
    private final ThreadLocal<Reader> readers = ThreadLocal.withInitial(Reader::new);

    /**
     * @param content a file in memory, which the caller closes
     * @param digests those of the files
     */
    record Read(Descriptor content, List<Digest> digests) {}

    PackedFiles(List<Pack> packs) {
        unread = packs.iterator();
    }

    /** Returns the packs in their order. */
    Read next() throws IOException {
        while (unread.hasNext() && ahead.size() <= THREADS) {
            Pack pack = unread.next();
            ahead.add(threads.submit(() -> readers.get().read(pack)));
        }
        try {
            return Tasks.result(ahead.removeFirst(), Tasks.only(IOException.class));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
    }

    private static final class Reader {
        private final ByteBuffer buffer = ByteBuffer.allocateDirect(Pack.BYTES_MAX);
        private final Consistency.Finder mounts = new Consistency.Finder();
        private final Chain hash = new Chain();

        Read read(Pack pack) throws IOException {
            List<Digest> digests = new ArrayList<>();
            buffer.clear();
            for (FolderFiles.File file : pack.files()) {
                ByteBuffer bytes = buffer.slice(buffer.position(), (int) file.sizeBytes());
                digests.add(FileUpload.read(file, mounts, open -> {
                    open.fill(bytes, 0);
                    if (bytes.hasRemaining()) {
                        throw new EOFException("it is shorter than its size");
                    }
                    hash.update(bytes.flip());
                    return hash.finish();
                }));
                buffer.position(buffer.position() + bytes.capacity());
            }
            return new Read(FileUpload.inMemory(buffer.flip()), digests);
        }
    }

    @Override
    public void close() {
        threads.close();
        ahead.stream()
                .filter(pack -> pack.state() == Future.State.SUCCESS)
                .forEach(pack -> pack.resultNow().content.close());
    }
}
