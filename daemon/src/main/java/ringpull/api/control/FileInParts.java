package ringpull.api.control;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.url.FileDoesNotFit;
import ringpull.catalog.url.UrlFiles;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Verification;
import ringpull.core.manifest.ContentPart;
import ringpull.origin.OriginException;
import ringpull.origin.url.RemoteFile;
import ringpull.store.PinOwner;

/**
 * Sends a file that does not fit into the store, and that no member has. Its parts are stored one after another, so nodes that pull it at
 * the same time still share one copy. Used by one thread.
 */
final class FileInParts implements UrlFiles.Progress {
    private static final long PART_BYTES_MAX = 1L << 30;

    /** The store keeps at least this many parts for slower nodes. */
    private static final int PARTS_KEPT = 4;

    private final ControlServer.Sources sources;
    private final PinOwner pins;
    private final PullCall call;
    private final RemoteFile file;
    private final String name;
    private final ContentPart whole;

    /** A power of two, so that nodes with similar space choose the same. */
    private final long partBytes;

    private long sentBytes;

    FileInParts(
            ControlServer.Sources sources,
            PinOwner pins,
            PullCall call,
            RemoteFile file,
            String name,
            ContentPart whole) {
        this.sources = sources;
        this.pins = pins;
        this.call = call;
        this.file = file;
        this.name = name;
        this.whole = whole;
        this.partBytes =
                Long.highestOneBit(Math.clamp(pins.availableBytes() / PARTS_KEPT, Chunk.SIZE_BYTES, PART_BYTES_MAX));
    }

    boolean isPossible() {
        return whole.digest().equals(ContentPart.UNKNOWN_DIGEST)
                && sources.store().fault(whole.digest()).isEmpty()
                && nextPart().isPresent();
    }

    private Optional<RemoteFile> nextPart() {
        return sentBytes == whole.sizeBytes()
                ? Optional.empty()
                : file.part(new ByteRange(sentBytes, Math.min(partBytes, whole.sizeBytes() - sentBytes)));
    }

    ContentPulls.Pulled send() throws InterruptedException {
        call.unstored(whole);
        PartProgress end;
        try {
            end = sendAll();
        } catch (OriginException e) {
            end = PartProgress.failed(whole, e.reason(), String.valueOf(e.getMessage()));
        } catch (IOException e) {
            end = PartProgress.failed(whole, Reason.STORE_FAILED, String.valueOf(e.getMessage()));
        }
        call.accept(end);
        return ContentPulls.pulledFile(end);
    }

    private PartProgress sendAll() throws OriginException, IOException, InterruptedException {
        long peerBytes = 0;
        long originBytes = 0;
        for (Optional<RemoteFile> part = nextPart(); part.isPresent(); part = nextPart()) {
            PartProgress end = send(part.get());
            if (end.state() == PartProgress.State.FAILED) {
                return PartProgress.failed(whole, end.reason(), end.note());
            }
            peerBytes += end.peerBytes();
            originBytes += end.originBytes();
            sentBytes += end.part().sizeBytes();
        }
        return new PartProgress(
                whole,
                sentBytes,
                PartProgress.State.DONE,
                "",
                peerBytes,
                originBytes,
                "not cached: the store cannot take it");
    }

    private PartProgress send(RemoteFile part) throws OriginException, IOException, InterruptedException {
        PartProgress end;
        try {
            end = sources.urls().learn(part, pins, this).parts().getFirst();
        } catch (FileDoesNotFit e) {
            // The caller cannot verify a member's bytes without the whole digest, so these come from the server.
            ContentPart unknown =
                    ContentPart.file(ContentPart.UNKNOWN_DIGEST, e.file().sizeBytes());
            return sources.pulls().stream(e.source(), unknown, call::data, this)
                    .parts()
                    .getFirst();
        }
        try {
            if (end.state() != PartProgress.State.FAILED) {
                sources.names().hidden(name, end.part().digest(), end.part().sizeBytes());
                sendStored(end.part());
            }
            return end;
        } finally {
            pins.unpin(end.part().digest());
        }
    }

    /** Verifies the part, because the caller cannot. */
    private void sendStored(ContentPart part) throws IOException, InterruptedException {
        Verification verification = Verification.unnamed();
        try (BlobFile blob = sources.store().open(part.digest()).orElseThrow(FileInParts::lost)) {
            for (long offset = 0; offset < part.sizeBytes(); offset += Chunk.SIZE_BYTES) {
                byte[] bytes = blob.read(new ByteRange(offset, Math.min(Chunk.SIZE_BYTES, part.sizeBytes() - offset)));
                verification.update(ByteBuffer.wrap(bytes));
                call.data(ByteBuffer.wrap(bytes));
            }
        }
        if (!verification.name().digest().equals(part.digest().content())) {
            throw lost();
        }
    }

    private static IOException lost() {
        return new IOException(
                "a part of the file is missing or damaged in the store: run ringpull verify, and pull again");
    }

    /** The caller shows the progress of its writes instead. */
    @Override
    public void accept(PartProgress progress) {}

    @Override
    public void reads(long receivedBytes, long sizeBytes) {}

    @Override
    public void waitsFor(String reader) {}
}
