package ringpull.host.helper;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Base64;
import java.util.HexFormat;
import java.util.zip.CRC32;

/** The names of Ringpull's NVMe objects in the kernel, which distinguish them from those of other software. */
final class KernelNames {
    private static final String PREFIX = "nqn.2026-11.ringpull:";

    /** Prefix of a subsystem's NVMe qualified name (NQN), followed by the session id of its only reader. */
    static final String SUBSYSTEM = PREFIX + "blobs-";

    /** Prefix of a reader's host NQN, followed by the session id. */
    static final String HOST = PREFIX + "reader-";

    /** The model name by which udev and LVM rules recognize Ringpull's disks. See {@code systemd/}. */
    static final String MODEL = "ringpull";

    private KernelNames() {}

    /** Encodes a key in the DH-HMAC-CHAP format that both host and target expect: unhashed, followed by its CRC-32. */
    static String secret(HelperRequest.Key key) {
        byte[] bytes = HexFormat.of().parseHex(key.hex());
        CRC32 crc = new CRC32();
        crc.update(bytes);
        byte[] whole = ByteBuffer.allocate(bytes.length + 4)
                .order(ByteOrder.LITTLE_ENDIAN)
                .put(bytes)
                .putInt((int) crc.getValue())
                .array();
        return "DHHC-1:00:" + Base64.getEncoder().encodeToString(whole) + ":";
    }
}
