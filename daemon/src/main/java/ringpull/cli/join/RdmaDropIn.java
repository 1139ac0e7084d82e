package ringpull.cli.join;

import com.google.common.io.Resources;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import ringpull.core.files.WholeFile;

/** The drop-in that lets the daemon's unit use RDMA devices and pin memory. The build copies it from {@code systemd/}. */
public final class RdmaDropIn {
    public static final Path STANDARD = Path.of("/etc/systemd/system/ringpull.service.d/rdma.conf");

    private RdmaDropIn() {}

    /** Returns false if the file exists. It is then kept, because the operator may have edited it. */
    public static boolean install(Path file) throws IOException {
        if (Files.exists(file)) {
            return false;
        }
        String text = Resources.toString(
                Resources.getResource(RdmaDropIn.class, "ringpull-rdma.conf"), StandardCharsets.UTF_8);
        Files.createDirectories(file.resolveSibling(""));
        WholeFile.write(
                file, text, next -> Files.setPosixFilePermissions(next, PosixFilePermissions.fromString("rw-r--r--")));
        return true;
    }
}
