package ringpull.fetch.chunked;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import ringpull.cluster.records.SharedRecords;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.trace.BlobTrace;
import ringpull.store.StoreFull;
import ringpull.store.TagRecords;
import ringpull.store.WholeBlobs;

/**
 * The zstd:chunked layers that the ring last downloaded from one repository, newest first. A manifest can name anybody's layer, so
 * only a completed download adds one. Layers that needed a client's credentials have a list of their own.
 *
 * <p>The list is a small blob of a fixed size. A shared record names it.
 */
final class LayerList {
    private static final int LAYERS_MAX = 127;

    /** The digests follow a hash of the list's name, so that no two lists are the same blob. Unused places are zero. */
    private static final int BYTES = (1 + LAYERS_MAX) * Digest.SIZE_BYTES;

    private final ChunkedLayers.Node node;
    private final Repository repository;
    private final boolean isPrivate;
    private final Digest id;
    private final ImageName name;

    LayerList(ChunkedLayers.Node node, Repository repository, boolean isPrivate) {
        this.node = node;
        this.repository = repository;
        this.isPrivate = isPrivate;
        Digest hash = Digest.of(("layers of " + repository.wireName()).getBytes(StandardCharsets.UTF_8));
        id = Digest.of(storedName(hash).bytes()); // without the key, nobody can guess a private list or its marker
        name = new ImageName(new Source.Url(id.hex()), "layers");
    }

    /** The name under which a listed layer is stored and announced. */
    Digest storedName(Digest layer) {
        return isPrivate ? node.privateNames().name(repository.wireHost(), layer) : layer;
    }

    /** The layers on another member's list and on this node's. Sends no message if no member announces a list. */
    List<Digest> read(BlobTrace trace) throws IOException, InterruptedException {
        List<Digest> theirs = theirs(trace);
        return Stream.concat(theirs.stream(), own().stream()).distinct().toList();
    }

    private Optional<Digest> ownDigest() {
        return node.records().own(name).map(SharedRecords.Found::digest);
    }

    private List<Digest> own() throws IOException {
        Optional<Digest> digest = ownDigest();
        try (BlobFile file =
                digest.isEmpty() ? null : node.store().open(digest.get()).orElse(null)) {
            return file == null ? List.of() : decode(file.read(new ByteRange(0, BYTES)), file.digest());
        }
    }

    private List<Digest> theirs(BlobTrace trace) throws InterruptedException {
        SharedRecords.Found published = node.records().find(name).stream()
                .filter(found -> !found.member().isEmpty())
                .findFirst()
                .orElse(null);
        if (published == null) {
            return List.of();
        }
        Digest digest = published.digest();
        List<Member> author = node.records().announcers(name).stream()
                .filter(member -> member.name().equals(published.member()))
                .toList();
        try (OldBlob list = new OldBlob(digest, BYTES, null, author, node.sources(), trace)) {
            return decode(list.read(new ByteRange(0, BYTES)), digest);
        } catch (IOException e) {
            trace.fallback(published.member(), "no list of older layers: " + e.getMessage());
            return List.of();
        }
    }

    private List<Digest> decode(byte[] bytes, Digest digest) {
        if (!Digest.of(bytes).equals(digest) || !digestAt(bytes, 0).equals(id)) {
            return List.of();
        }
        return IntStream.rangeClosed(1, LAYERS_MAX)
                .mapToObj(index -> digestAt(bytes, index))
                .filter(layer -> !layer.equals(TagRecords.NO_DIGEST) && !layer.isPrivate())
                .toList();
    }

    private static Digest digestAt(byte[] bytes, int index) {
        return Digest.ofBytes(Arrays.copyOfRange(bytes, index * Digest.SIZE_BYTES, (index + 1) * Digest.SIZE_BYTES));
    }

    /** Rewrites this node's list. Call it from one thread at a time. */
    void add(Digest layer, List<Digest> earlier) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(BYTES).put(id.bytes());
        Stream.of(List.of(layer), own(), earlier)
                .flatMap(List::stream)
                .distinct()
                .filter(listed -> node.fetcher().isKnownAsHeld(storedName(listed)))
                .limit(LAYERS_MAX)
                .forEach(listed -> bytes.put(listed.bytes()));
        Optional<Digest> replaced = ownDigest();
        Digest digest = Digest.of(bytes.array());
        try {
            WholeBlobs.put(node.store(), digest, bytes.clear(), "", "");
        } catch (StoreFull | DigestMismatch e) {
            throw new IOException(e.getMessage(), e);
        }
        node.records().put(name, digest, "", BYTES);
        if (replaced.isPresent() && !replaced.get().equals(digest)) {
            node.store().remove(replaced.get());
        }
    }
}
