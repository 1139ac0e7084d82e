package ringpull.cluster.peer;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.transport.ChunkSource;
import ringpull.transport.ReadSink;
import ringpull.transport.TransferException;
import ringpull.transport.Transport;

/**
 * A private blob is announced under its internal name, but read under its {@link Digest#readName}. So a read of an announced name gets
 * nothing, over any transport.
 */
public final class PrivateReads {
    private PrivateReads() {}

    /** Wraps the reading side, so that it requests blobs by their read names. */
    public static Transport reader(Transport transport) {
        return new Reader(transport);
    }

    /** Wraps the serving side, so that it serves blobs only by their read names. */
    public static ChunkSource holder(ChunkSource source) {
        return new Holder(source);
    }

    private record Reader(Transport transport) implements Transport {
        @Override
        public String name() {
            return transport.name();
        }

        @Override
        public void read(InetSocketAddress holder, Digest blob, ByteRange range, ReadSink sink)
                throws TransferException, InterruptedException {
            transport.read(holder, blob.readName(), range, sink);
        }

        @Override
        public boolean isSilent(InetSocketAddress holder) {
            return transport.isSilent(holder);
        }

        @Override
        public void reportCorruption(InetSocketAddress holder) {
            transport.reportCorruption(holder);
        }

        @Override
        public Map<InetSocketAddress, String> faults() {
            return transport.faults();
        }

        @Override
        public List<Transport> parts() {
            return transport.parts().stream().map(PrivateReads::reader).toList();
        }

        @Override
        public void close() {
            transport.close();
        }
    }

    private record Holder(ChunkSource source) implements ChunkSource {
        @Override
        public Optional<BlobFile> open(Digest asked) throws IOException {
            Optional<Digest> name = asked.fromReadName();
            return name.isEmpty() ? Optional.empty() : source.open(name.get());
        }

        @Override
        public CompletableFuture<Optional<Serving>> serve(Digest asked, ByteRange range, SocketAddress reader) {
            return asked.fromReadName()
                    .map(name -> source.serve(name, range, reader))
                    .orElseGet(() -> CompletableFuture.completedFuture(Optional.empty()));
        }

        @Override
        public boolean isNonBlocking(Digest asked, ByteRange range) {
            return asked.fromReadName()
                    .filter(name -> source.isNonBlocking(name, range))
                    .isPresent();
        }
    }
}
