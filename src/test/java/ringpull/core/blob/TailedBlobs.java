package ringpull.core.blob;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/** Private blobs in format 1, as Ringpull 0.1.0 stored them. {@code OldStoresTest} compares this with a real file. */
public final class TailedBlobs {
    private TailedBlobs() {}

    /** The bytes of the file; their digest was the blob's name. */
    public static byte[] of(byte[] content, byte[] ringKey, String registry) {
        int padded = (content.length + 8) / 64 * 64 + 64;
        try {
            Mac mac = Mac.getInstance("HmacSHA256");
            mac.init(new SecretKeySpec(ringKey, "HmacSHA256"));
            return ByteBuffer.allocate(padded + 32)
                    .put(content)
                    .put((byte) 0x80)
                    .position(padded - 8)
                    .putLong(8L * content.length)
                    .put(mac.doFinal(registry.getBytes(StandardCharsets.UTF_8)))
                    .array();
        } catch (GeneralSecurityException e) {
            throw new AssertionError(e);
        }
    }
}
