package ringpull.origin.hub;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.origin.hub.HubAnswer.HubFile;

/** Computes a file's SHA-256 digest, and verifies the file against its git object name. */
final class FileHash {
    private final long sizeBytes;
    private final MessageDigest sha256 = Digest.hasher();
    private final MessageDigest git;
    private long hashed;

    FileHash(long sizeBytes) {
        this.sizeBytes = sizeBytes;
        try {
            git = MessageDigest.getInstance("SHA-1");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-1", e);
        }
        git.update(("blob " + sizeBytes + "\0").getBytes(StandardCharsets.US_ASCII));
    }

    void update(ByteBuffer bytes) {
        hashed += bytes.remaining();
        sha256.update(bytes.duplicate());
        git.update(bytes);
    }

    /** Returns empty if the file is incomplete, or does not match the git object name. */
    Optional<HubFile> finish(Optional<String> gitName) {
        String name = HexFormat.of().formatHex(git.digest());
        boolean right = hashed == sizeBytes && gitName.map(name::equals).orElse(true);
        return right ? Optional.of(new HubFile(Digest.ofBytes(sha256.digest()), sizeBytes)) : Optional.empty();
    }
}
