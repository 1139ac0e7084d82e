package ringpull.bench;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import ringpull.core.blob.Digest;

/** A file as a list of arrays. The list may repeat an array, so a large file needs little memory and no disk. */
record Content(List<byte[]> pieces) {
    static final Content EMPTY = new Content(List.of());

    static Content of(String text) {
        return new Content(List.of(text.getBytes(StandardCharsets.UTF_8)));
    }

    /** Returns a new file, which repeats one random piece. */
    static Content random(long bytes, int pieceBytes) {
        byte[] piece = new byte[(int) Math.min(bytes, pieceBytes)];
        ThreadLocalRandom.current().nextBytes(piece);
        List<byte[]> pieces = new ArrayList<>(Collections.nCopies((int) (bytes / pieceBytes), piece));
        if (bytes % pieceBytes > 0) {
            pieces.add(Arrays.copyOf(piece, (int) (bytes % pieceBytes)));
        }
        return new Content(pieces);
    }

    long size() {
        return pieces.stream().mapToLong(piece -> piece.length).sum();
    }

    Digest digest() {
        MessageDigest sha256 = Digest.hasher();
        pieces.forEach(sha256::update);
        return Digest.ofBytes(sha256.digest());
    }

    /** Returns the bytes from {@code from} up to, but not including, {@code to}. */
    Content range(long from, long to) {
        List<byte[]> range = new ArrayList<>();
        long at = 0;
        for (byte[] piece : pieces) {
            int first = Math.clamp(from - at, 0, piece.length);
            int end = Math.clamp(to - at, 0, piece.length);
            if (first < end) {
                range.add(end - first == piece.length ? piece : Arrays.copyOfRange(piece, first, end));
            }
            at += piece.length;
        }
        return new Content(range);
    }
}
