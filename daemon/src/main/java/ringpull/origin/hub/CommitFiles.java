package ringpull.origin.hub;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import ringpull.core.blob.Digest;

/**
 * The complete list of a commit's files and folders, sorted by path. It stays in its serialized form, which is also the blob that
 * members store and exchange, so 100,000 files take about 12 MB. Immutable.
 *
 * <p>The format: {@link #MAGIC}; the commit and the repository's metadata, each after its length; and the entries. An entry has
 * the path, flags, the size, git's object name, and optionally the SHA-256 and the size of an LFS pointer.
 */
public final class CommitFiles {
    public static final String MEDIA_TYPE = "application/vnd.ringpull.hub.commit.v1";

    /** About 190,000 entries with paths of 60 bytes. */
    public static final int BYTES_MAX = 24 << 20;

    /** The limit for the repository's metadata. */
    public static final int INFO_BYTES_MAX = 256 << 10;

    private static final byte[] MAGIC = "ringpull commit 1\n".getBytes(StandardCharsets.US_ASCII);
    private static final Pattern OBJECT_NAME = Pattern.compile("[0-9a-f]{40}|[0-9a-f]{64}");
    private static final int FOLDER = 1;
    private static final int HAS_DIGEST = 2;
    private static final int LFS = 4;

    private final byte[] bytes;
    private final String commit;
    private final byte[] info;
    private final int[] offsets;

    /**
     * @param objectName git's name for the entry; empty if the hub states none
     * @param digest the hub lists it for LFS files. For others it is known after a download
     * @param pointerBytes the size of the LFS pointer, or -1 for a file in git
     */
    public record Entry(
            String path,
            boolean isFolder,
            long sizeBytes,
            String objectName,
            Optional<Digest> digest,
            int pointerBytes) {
        public Entry {
            objectName = OBJECT_NAME.matcher(objectName).matches() ? objectName : "";
            digest = digest.filter(stated -> stated.canHave(sizeBytes));
        }

        public boolean isLfs() {
            return pointerBytes >= 0;
        }

        /** Whether the hub has withheld the SHA-256, as it does in the public list of a gated repository. */
        public boolean isMasked() {
            return isLfs() && digest.isEmpty();
        }

        public Entry with(Optional<Digest> found) {
            return new Entry(path, isFolder, sizeBytes, objectName, digest.or(() -> found), pointerBytes);
        }
    }

    /** Collects entries in any order. Used by one thread. */
    public static final class Builder {
        private final List<byte[]> entries = new ArrayList<>();
        private final Set<String> folders = new HashSet<>();
        private final Set<String> parents = new HashSet<>();
        private long sizeBytes;
        private boolean isMasked;

        public int size() {
            return entries.size();
        }

        public void add(Entry entry) {
            isMasked |= entry.isMasked();
            byte[] encoded = entry.path.length() <= HubPath.CHARS_MAX ? encode(entry) : new byte[0];
            // Each entry has room for a digest that is added later.
            sizeBytes +=
                    encoded.length == 0 ? BYTES_MAX : encoded.length + (entry.digest.isEmpty() ? Digest.SIZE_BYTES : 0);
            if (isTooLarge()) {
                entries.clear();
                return;
            }
            entries.add(encoded);
            if (entry.isFolder) {
                folders.add(entry.path);
            }
            int slash = entry.path.lastIndexOf('/');
            if (slash > 0) {
                parents.add(entry.path.substring(0, slash));
            }
        }

        private boolean isTooLarge() {
            return sizeBytes > BYTES_MAX - 2 * INFO_BYTES_MAX;
        }

        /** Empty if the list is too large, has masked hashes, or shows that it is incomplete: git has no empty folders. */
        public Optional<CommitFiles> build(String commit) {
            while (!isTooLarge() && !folders.containsAll(parents)) { // some mirrors list no folders
                parents.stream()
                        .filter(parent -> !folders.contains(parent))
                        .toList()
                        .forEach(parent -> add(new Entry(parent, true, 0, "", Optional.empty(), -1)));
            }
            if (isTooLarge() || isMasked || !parents.containsAll(folders)) {
                return Optional.empty();
            }
            entries.sort((a, b) -> compare(a, 0, b, 0));
            for (int i = 1; i < entries.size(); i++) {
                if (compare(entries.get(i - 1), 0, entries.get(i), 0) == 0) {
                    return Optional.empty();
                }
            }
            return Optional.of(join(commit, new byte[0], entries));
        }
    }

    private CommitFiles(byte[] bytes) {
        this.bytes = bytes;
        ByteBuffer in = ByteBuffer.wrap(bytes);
        if (!Arrays.equals(take(in, MAGIC.length), MAGIC)) {
            throw new IllegalArgumentException("not the file list of a commit");
        }
        commit = new String(take(in, in.get()), StandardCharsets.US_ASCII);
        info = take(in, in.getInt());
        IntStream.Builder starts = IntStream.builder();
        for (int previous = -1; in.hasRemaining(); ) {
            int start = in.position();
            decode(in);
            if (previous >= 0 && compare(bytes, previous, bytes, start) >= 0) {
                throw new IllegalArgumentException("the file list is not sorted");
            }
            starts.add(start);
            previous = start;
        }
        offsets = starts.build().toArray();
        if (!HubPath.isCommit(commit) || info.length > INFO_BYTES_MAX) {
            throw new IllegalArgumentException("the file list has an invalid header");
        }
    }

    /**
     * Takes over the array.
     *
     * @throws IllegalArgumentException if these bytes are no such list
     */
    public static CommitFiles parse(byte[] bytes) {
        try {
            return new CommitFiles(bytes);
        } catch (BufferUnderflowException e) {
            throw new IllegalArgumentException("the file list is truncated", e);
        }
    }

    /** @param entries is iterated twice, so that it can encode them on demand */
    private static CommitFiles join(String commit, byte[] info, Iterable<byte[]> entries) {
        int sizeBytes = MAGIC.length + 1 + commit.length() + Integer.BYTES + info.length;
        for (byte[] entry : entries) {
            sizeBytes += entry.length;
        }
        ByteBuffer out = ByteBuffer.allocate(sizeBytes).put(MAGIC);
        out.put((byte) commit.length()).put(commit.getBytes(StandardCharsets.US_ASCII));
        out.putInt(info.length).put(info);
        entries.forEach(out::put);
        return new CommitFiles(out.array());
    }

    private static byte[] encode(Entry entry) {
        byte[] path = entry.path.getBytes(StandardCharsets.UTF_8);
        byte[] name = HexFormat.of().parseHex(entry.objectName);
        int flags =
                (entry.isFolder ? FOLDER : 0) | (entry.digest.isPresent() ? HAS_DIGEST : 0) | (entry.isLfs() ? LFS : 0);
        ByteBuffer out = ByteBuffer.allocate(path.length + name.length + Digest.SIZE_BYTES + 16);
        out.putShort((short) path.length).put(path).put((byte) flags).putLong(entry.sizeBytes);
        out.put((byte) name.length).put(name);
        entry.digest.ifPresent(digest -> out.put(digest.bytes()));
        if (entry.isLfs()) {
            out.putInt(entry.pointerBytes);
        }
        return Arrays.copyOf(out.array(), out.position());
    }

    private static Entry decode(ByteBuffer in) {
        String path = new String(take(in, in.getShort()), StandardCharsets.UTF_8);
        int flags = in.get();
        long sizeBytes = in.getLong();
        String name = HexFormat.of().formatHex(take(in, in.get()));
        Optional<Digest> digest = (flags & HAS_DIGEST) == 0
                ? Optional.empty()
                : Digest.tryParse("sha256:" + HexFormat.of().formatHex(take(in, Digest.SIZE_BYTES)));
        return new Entry(path, (flags & FOLDER) != 0, sizeBytes, name, digest, (flags & LFS) == 0 ? -1 : in.getInt());
    }

    private static byte[] take(ByteBuffer in, int length) {
        if (length < 0 || length > in.remaining()) {
            throw new BufferUnderflowException();
        }
        byte[] taken = new byte[length];
        in.get(taken);
        return taken;
    }

    /** Compares the paths of two encoded entries. */
    private static int compare(byte[] a, int aOffset, byte[] b, int bOffset) {
        return Arrays.compareUnsigned(
                a, aOffset + Short.BYTES, pathEnd(a, aOffset), b, bOffset + Short.BYTES, pathEnd(b, bOffset));
    }

    private static int pathEnd(byte[] bytes, int offset) {
        return offset + Short.BYTES + ((bytes[offset] & 0xff) << 8 | (bytes[offset + 1] & 0xff));
    }

    public String commit() {
        return commit;
    }

    /** The hub's metadata of the repository as a JSON object, without the list of files. May be empty. */
    public byte[] info() {
        return info.clone();
    }

    /** A view that decodes an entry at each access. */
    public List<Entry> entries() {
        return new AbstractList<>() {
            @Override
            public Entry get(int index) {
                return decode(ByteBuffer.wrap(bytes).position(offsets[index]));
            }

            @Override
            public int size() {
                return offsets.length;
            }
        };
    }

    public Optional<Entry> find(String path) {
        int index = indexFrom(path);
        return Optional.of(index)
                .filter(at -> at < offsets.length)
                .map(entries()::get)
                .filter(entry -> entry.path.equals(path));
    }

    /** The index of the first entry whose path is not before this one. */
    int indexFrom(String path) {
        byte[] key = path.getBytes(StandardCharsets.UTF_8);
        int low = 0;
        for (int high = offsets.length; low < high; ) {
            int middle = (low + high) >>> 1;
            int offset = offsets[middle];
            if (Arrays.compareUnsigned(bytes, offset + Short.BYTES, pathEnd(bytes, offset), key, 0, key.length) < 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    /** The same list with this metadata unless it has some, and with the digests of more files. */
    public CommitFiles with(byte[] metadata, Map<String, Digest> digests) {
        byte[] newInfo = info.length > 0 || metadata.length > INFO_BYTES_MAX ? info : metadata;
        if (digests.isEmpty() && newInfo.length == info.length) {
            return this;
        }
        return join(
                commit,
                newInfo,
                () -> entries().stream()
                        .map(entry -> encode(entry.with(Optional.ofNullable(digests.get(entry.path)))))
                        .iterator());
    }

    /** The serialized form. */
    public ByteBuffer bytes() {
        return ByteBuffer.wrap(bytes).asReadOnlyBuffer();
    }

    public int memoryBytes() {
        return bytes.length + info.length + Integer.BYTES * offsets.length;
    }
}
