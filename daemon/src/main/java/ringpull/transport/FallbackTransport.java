package ringpull.transport;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.ObjLongConsumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;

/**
 * Combines several transports. A read starts on the first transport that suits it. If that one fails, the next one
 * reads the rest of the range.
 */
public final class FallbackTransport implements Transport {
    private static final Logger log = LoggerFactory.getLogger(FallbackTransport.class);

    private final List<Preferred> better;
    private final Transport always;
    private final ObjLongConsumer<String> receivedBytes;
    private final BiConsumer<String, String> fellBack;

    /**
     * A transport, and the condition under which it is used.
     *
     * @param refusalIsFinal whether a holder that is busy or lacks a range would answer the same over any transport
     */
    public record Preferred(Transport transport, Fit fit, boolean refusalIsFinal) {
        public Preferred(Transport transport, Fit fit) {
            this(transport, fit, false);
        }

        /** Returns a copy that is not used for these holders. */
        public Preferred except(Predicate<InetSocketAddress> holders) {
            return new Preferred(
                    transport,
                    (holder, blob, range) -> !holders.test(holder) && fit.fits(holder, blob, range),
                    refusalIsFinal);
        }
    }

    /** Decides whether a read should be tried over a transport. May wait briefly for a connection. */
    @FunctionalInterface
    public interface Fit {
        boolean fits(InetSocketAddress holder, Digest blob, ByteRange range);
    }

    /**
     * @param better the preferred transports, best first
     * @param always the transport of last resort, for reads that no preferred transport suits or completes
     * @param receivedBytes receives the name of a transport and the number of bytes that it read
     * @param fellBack called when a transport fails, with its name and the name of the transport of last resort
     */
    public FallbackTransport(
            List<Preferred> better,
            Transport always,
            ObjLongConsumer<String> receivedBytes,
            BiConsumer<String, String> fellBack) {
        this.better = List.copyOf(better);
        this.always = always;
        this.receivedBytes = receivedBytes;
        this.fellBack = fellBack;
    }

    @Override
    public String name() {
        return always.name();
    }

    @Override
    public void read(InetSocketAddress holder, Digest blob, ByteRange range, ReadSink sink)
            throws TransferException, InterruptedException {
        Counted counted = new Counted(sink, range.offset());
        ByteRange rest = range;
        for (Preferred preferred : better) {
            if (!preferred.fit().fits(holder, blob, rest)) {
                continue;
            }
            try {
                read(preferred.transport(), holder, blob, rest, counted);
                return;
            } catch (TransferException.SinkFailed e) {
                throw e;
            } catch (TransferException e) {
                if (preferred.refusalIsFinal() && !(e instanceof TransferException.Unreachable)) {
                    throw e;
                }
                log.debug("retrying {} over another transport: {}", blob, e.getMessage());
                fellBack.accept(preferred.transport().name(), always.name());
            }
            rest = new ByteRange(counted.end, range.end() - counted.end);
        }
        read(always, holder, blob, rest, counted);
    }

    private void read(Transport transport, InetSocketAddress holder, Digest blob, ByteRange range, Counted counted)
            throws TransferException, InterruptedException {
        try {
            transport.read(holder, blob, range, counted);
        } finally {
            receivedBytes.accept(transport.name(), counted.end - range.offset());
        }
    }

    @Override
    public boolean isSilent(InetSocketAddress holder) {
        return always.isSilent(holder);
    }

    @Override
    public void reportCorruption(InetSocketAddress holder) {
        better.forEach(preferred -> preferred.transport().reportCorruption(holder));
        always.reportCorruption(holder);
    }

    @Override
    public List<Transport> parts() {
        return Stream.concat(Stream.of(always), better.stream().map(Preferred::transport))
                .distinct()
                .toList();
    }

    /** Tracks how much of the range has been written. */
    private static final class Counted implements ReadSink {
        private final ReadSink sink;
        private volatile long end;

        Counted(ReadSink sink, long start) {
            this.sink = sink;
            this.end = start;
        }

        @Override
        public Priority priority() {
            return sink.priority();
        }

        @Override
        public @Nullable ByteBuffer space() throws IOException {
            return sink.space();
        }

        @Override
        public void write(long offset, ByteBuffer bytes) throws IOException {
            int length = bytes.remaining();
            sink.write(offset, bytes);
            end = offset + length;
        }
    }

    @Override
    public void close() {
        better.forEach(preferred -> preferred.transport().close());
        always.close();
    }
}
