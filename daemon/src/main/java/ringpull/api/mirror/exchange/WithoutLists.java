package ringpull.api.mirror.exchange;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.manifest.AddedLists;
import ringpull.core.manifest.ManifestJson;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Blobs;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFailed;
import ringpull.fetch.range.BlobPart;
import ringpull.fetch.range.CachedPart;

/**
 * The blobs that the mirror's and the hub's ports serve: all but the lists of added files. A list has the digests that open its files, and
 * its own digest is no secret, because it is an argument of commands. Bytes that come straight from an origin need no check. Thread-safe.
 */
public record WithoutLists(Blobs all) implements Blobs {
    static final Delivery.Nowhere REFUSAL = new Delivery.Nowhere(
            Reason.NOT_HELD, "the mirror serves no list of added files: get them with ringpull pull");

    private static final BlobPart HEAD = new BlobPart.Bytes(0, AddedLists.HEAD_BYTES - 1);

    static boolean mayBeList(long sizeBytes) {
        return sizeBytes > 0 && sizeBytes <= ManifestJson.BYTES_MAX;
    }

    static boolean isList(BlobFile file) {
        try {
            return mayBeList(file.sizeBytes()) && AddedLists.isList(file.read(HEAD.in(file.sizeBytes())));
        } catch (IOException e) {
            return false; // the sender meets the same fault and reports it, and the repair is checked again
        }
    }

    private static boolean isList(List<ByteBuffer> pieces) {
        ByteArrayOutputStream head = new ByteArrayOutputStream();
        pieces.forEach(piece -> append(head, piece));
        return AddedLists.isList(head.toByteArray());
    }

    private static void append(ByteArrayOutputStream head, ByteBuffer piece) {
        byte[] bytes = new byte[Math.min(piece.remaining(), AddedLists.HEAD_BYTES)];
        piece.get(piece.position(), bytes);
        head.writeBytes(bytes);
    }

    @Override
    public Delivery deliver(BlobRequest request) throws InterruptedException {
        return checked(request, all.deliver(request));
    }

    @Override
    public Delivery peek(BlobRequest request) throws InterruptedException {
        return checked(request, all.peek(request));
    }

    private Delivery checked(BlobRequest request, Delivery delivery) throws InterruptedException {
        Delivery allowed = REFUSAL;
        try {
            allowed = switch (delivery) {
                case Delivery.Complete(BlobFile file, String _) -> isList(file) ? REFUSAL : delivery;
                case Delivery.Manifest(ByteBuffer bytes) -> isList(List.of(bytes)) ? REFUSAL : delivery;
                case Delivery.Arriving(Fetch fetch) -> new Delivery.Arriving(new FetchWithoutList(fetch));
                case Delivery.Part(CachedPart part) -> isOpen(request, part) ? delivery : deliver(request.whole());
                case Delivery.PassThrough _, Delivery.Nowhere _ -> delivery;
            };
        } finally {
            if (!allowed.equals(delivery)) {
                delivery.release();
            }
        }
        return allowed;
    }

    /** False if the part belongs to a list, or if only the whole blob can tell. */
    private boolean isOpen(BlobRequest request, CachedPart part) throws InterruptedException {
        if (!mayBeList(part.sizeBytes())
                || part.bytes().stream().noneMatch(ByteBuffer::hasRemaining)
                || !all.isHeld(request.digest())) {
            return true;
        }
        Delivery head = all.deliver(request.only(HEAD));
        try {
            return head instanceof Delivery.Part(CachedPart first) && !isList(first.bytes());
        } finally {
            head.release();
        }
    }

    @Override
    public boolean read(BlobRequest request, long sizeBytes, ByteRange bytes, Need need, Sink sink)
            throws FetchFailed, IOException, InterruptedException {
        boolean usesMembers = need == Need.VERIFIED || need == Need.UNVERIFIED;
        if (!usesMembers || !mayBeList(sizeBytes)) {
            return all.read(request, sizeBytes, bytes, need, sink);
        }
        try {
            return all.read(request, sizeBytes, new ByteRange(0, bytes.end()), need, new HeadFirst(bytes, sink));
        } catch (Refused e) {
            throw new FetchFailed(REFUSAL.reason(), REFUSAL.detail());
        }
    }

    /** The blob has turned out to be a list. */
    static final class Refused extends IOException {
        Refused() {
            super(REFUSAL.detail());
        }
    }

    /** Receives a blob from its first byte, and passes on a range of it. The bytes that show it to be a list are the last that it takes. */
    private static final class HeadFirst implements Sink {
        private final ByteArrayOutputStream head = new ByteArrayOutputStream();
        private final ByteRange wanted;
        private final Sink sink;
        private long offset;

        HeadFirst(ByteRange wanted, Sink sink) {
            this.wanted = wanted;
            this.sink = sink;
        }

        @Override
        public void accept(ByteBuffer bytes, String source, boolean isPeer) throws IOException, InterruptedException {
            if (offset < AddedLists.HEAD_BYTES) {
                append(head, bytes);
                if (AddedLists.isList(head.toByteArray())) {
                    throw new Refused();
                }
            }
            int skipped = Math.clamp(wanted.offset() - offset, 0, bytes.remaining());
            offset += bytes.remaining();
            if (skipped < bytes.remaining()) {
                sink.accept(bytes.position(bytes.position() + skipped), source, isPeer);
            }
        }
    }

    @Override
    public void startEarly(BlobRequest request) throws InterruptedException {
        all.startEarly(request);
    }

    @Override
    public Map<Digest, String> downloadBatch(Map<BlobRequest, Long> sizes) throws InterruptedException {
        return all.downloadBatch(sizes);
    }

    @Override
    public boolean isHeld(Digest digest) {
        return all.isHeld(digest);
    }

    @Override
    public boolean isStored(Digest digest) {
        return all.isStored(digest);
    }

    @Override
    public void wrongBytesLeft(Digest digest, String why) {
        all.wrongBytesLeft(digest, why);
    }
}
