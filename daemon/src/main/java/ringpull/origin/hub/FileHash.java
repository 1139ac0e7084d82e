package ringpull.origin.hub;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.origin.hub.HubAnswer.HubFile;

/**
 * Computes a file's SHA-256 digest, and verifies the file against its ETag. An ETag of 40 or 64 hex digits is git's object name on
 * the hub, and the plain SHA-1 or SHA-256 of the content on a repository manager.
 */
final class FileHash {
    private final long sizeBytes;
    private final Optional<String> expected;
    private final MessageDigest sha256 = Digest.hasher();
    private final List<MessageDigest> others = new ArrayList<>();
    private long hashed;

    /** @param expected the ETag, if it is a hash */
    FileHash(long sizeBytes, Optional<String> expected) {
        this.sizeBytes = sizeBytes;
        this.expected = expected;
        if (expected.isPresent()) {
            others.addAll(expected.get().length() == 40 ? List.of(sha1(), sha1()) : List.of(Digest.hasher()));
            others.getFirst().update(("blob " + sizeBytes + "\0").getBytes(StandardCharsets.US_ASCII));
        }
    }

    private static MessageDigest sha1() {
        try {
            return MessageDigest.getInstance("SHA-1");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-1", e);
        }
    }

    void update(ByteBuffer bytes) {
        hashed += bytes.remaining();
        others.forEach(hash -> hash.update(bytes.duplicate()));
        sha256.update(bytes);
    }

    /** Returns empty if the file is incomplete, or does not match its ETag. */
    Optional<HubFile> finish() {
        byte[] digest = sha256.digest();
        boolean matches = expected.isEmpty()
                || Stream.concat(Stream.of(digest), others.stream().map(MessageDigest::digest))
                        .map(HexFormat.of()::formatHex)
                        .anyMatch(expected.get()::equals);
        return matches && hashed == sizeBytes
                ? Optional.of(new HubFile(Digest.ofBytes(digest), sizeBytes))
                : Optional.empty();
    }
}
