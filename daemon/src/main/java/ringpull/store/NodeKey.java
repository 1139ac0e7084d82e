package ringpull.store;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.HexFormat;
import ringpull.core.blob.PrivateNames;
import ringpull.core.files.TextFile;
import ringpull.core.files.WholeFile;

/** The key for the names of private blobs on a node whose ring has no secret. No other member knows it. */
public final class NodeKey {
    static final String FILE = "private-names";

    private static final int TEXT_BYTES_MAX = 1024;

    private NodeKey() {}

    /** Reads the key from the state directory, and creates it if it is missing or damaged. */
    public static PrivateNames names(Path state) throws IOException {
        Path file = WholeFile.createDirectories(state).resolve(FILE);
        if (!Files.notExists(file)) { // a disk error must not replace the key
            String text = TextFile.readAscii(file, TEXT_BYTES_MAX).strip();
            if (text.matches("[0-9a-f]{" + 2 * PrivateNames.KEY_BYTES + "}")) {
                return new PrivateNames(HexFormat.of().parseHex(text));
            }
        }
        byte[] key = new byte[PrivateNames.KEY_BYTES];
        new SecureRandom().nextBytes(key);
        WholeFile.write(file, HexFormat.of().formatHex(key) + "\n", next -> {});
        return new PrivateNames(key);
    }

    /** Reads the key's file, if there is one. Returns a step that writes it again if it has been deleted. */
    static DiskThreads.Step restorer(Path state) throws IOException {
        Path file = state.resolve(FILE);
        if (!Files.isReadable(file)) {
            return () -> {};
        }
        String text = TextFile.readAscii(file, TEXT_BYTES_MAX);
        return () -> {
            if (Files.notExists(file)) {
                WholeFile.write(file, text, _ -> {});
            }
        };
    }
}
