package ringpull.api.mirror;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import ringpull.api.mirror.exchange.ExchangeContext;
import ringpull.cluster.ring.Change;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.CheckedRead;
import ringpull.core.blob.Digest;
import ringpull.core.blob.FileVersion;
import ringpull.core.blob.Reason;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.PlainBlobs;

/** Delivers the blobs that the test has added, and records the requests. */
public final class ScriptedBlobs extends PlainBlobs implements ExchangeContext.DiskVerifier {
    public final List<Digest> announced = new CopyOnWriteArrayList<>();
    public final List<Digest> stored = new CopyOnWriteArrayList<>();
    public final List<Digest> startedEarly = new CopyOnWriteArrayList<>();
    private final Map<Digest, Source> sources = new ConcurrentHashMap<>();
    private final List<BlobRequest> requests = new CopyOnWriteArrayList<>();
    private final List<FileChannel> opened = new CopyOnWriteArrayList<>();
    private final List<String> wrong = new CopyOnWriteArrayList<>();
    private final Queue<Long> verifiedEnds = new ConcurrentLinkedQueue<>();
    private final Queue<Runnable> atCheck = new ConcurrentLinkedQueue<>();
    private volatile Origin origin = offset -> Optional.empty();

    /** The source of keep-alive pieces. */
    public interface Origin {
        Optional<ByteBuffer> piece(long offset) throws InterruptedException;
    }

    public void keepAliveFrom(Origin source) {
        origin = source;
    }

    /** Sets the results of the next calls of {@link CheckedRead#verifiedEnd}. After those, all bytes are intact. */
    public void verifiedEnds(Long... ends) {
        verifiedEnds.addAll(List.of(ends));
    }

    /** Runs an action on the thread that next checks whether its file has changed. */
    public void atNextCheck(Runnable action) {
        atCheck.add(action);
    }

    /** The reports of wrong bytes that were sent to clients. */
    public List<String> wrong() {
        return List.copyOf(wrong);
    }

    @Override
    public CheckedRead open(BlobFile file, Optional<FileVersion> downloaded) {
        return new CheckedRead() {
            @Override
            public long verifiedEnd(ByteRange wanted) {
                Long end = verifiedEnds.poll();
                return end == null ? wanted.end() : end;
            }

            @Override
            public Change refresh() {
                Optional.ofNullable(atCheck.poll()).ifPresent(Runnable::run);
                return Change.NONE;
            }

            @Override
            public void setAside(BlobFile.Unreadable failure) {
                throw new AssertionError(failure);
            }

            @Override
            public void repair() {
                // The test scripts the next delivery.
            }
        };
    }

    @Override
    public boolean read(BlobRequest request, long sizeBytes, ByteRange bytes, Need need, Sink sink)
            throws IOException, InterruptedException {
        ByteBuffer piece =
                need == Need.KEEP_ALIVE ? origin.piece(bytes.offset()).orElse(null) : null;
        if (piece != null) {
            sink.accept(piece.limit((int) Math.min(piece.limit(), bytes.length())), "origin", false);
        }
        return piece != null;
    }

    @Override
    public void startEarly(BlobRequest request) {
        startedEarly.add(request.digest());
    }

    @Override
    public boolean isHeld(Digest digest) {
        return announced.contains(digest);
    }

    @Override
    public boolean isStored(Digest digest) {
        return stored.contains(digest);
    }

    @Override
    public void wrongBytesLeft(Digest digest, String why) {
        wrong.add(why);
    }

    /** Where one blob comes from. */
    public interface Source {
        Delivery deliver(BlobRequest request) throws InterruptedException;
    }

    public void put(Digest digest, Source source) {
        sources.put(digest, source);
    }

    /** The blob is complete on this node. */
    public void complete(Path directory, Content content, String mediaType) throws IOException {
        complete(directory, content.digest(), content, mediaType);
    }

    /** Stores a complete blob under an internal name. */
    public void complete(Path directory, Digest name, Content content, String mediaType) throws IOException {
        Path file = Files.createTempFile(directory, "blob", "");
        Files.write(file, content.bytes());
        put(name, request -> {
            try {
                FileChannel channel = FileChannel.open(file);
                opened.add(channel);
                BlobFile blob = new BlobFile(name, content.bytes().length, channel);
                return new Delivery.Complete(blob, mediaType);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
    }

    public void arriving(ScriptedFetch fetch) {
        put(fetch.digest(), request -> new Delivery.Arriving(fetch));
    }

    public List<BlobRequest> requests() {
        return List.copyOf(requests);
    }

    public boolean allFilesClosed() {
        return opened.stream().noneMatch(FileChannel::isOpen);
    }

    @Override
    public Delivery deliver(BlobRequest request) throws InterruptedException {
        requests.add(request);
        return sources.getOrDefault(request.digest(), r -> new Delivery.Nowhere(Reason.NOT_HELD, "nobody has it"))
                .deliver(request);
    }
}
