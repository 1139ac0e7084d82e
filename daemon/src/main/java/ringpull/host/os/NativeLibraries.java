package ringpull.host.os;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;

/** Sets the directory to which libraries extract the native code in their jars. */
public final class NativeLibraries {
    private NativeLibraries() {}

    /**
     * Makes the libraries use the given existing directory instead of the temporary directory, which may be mounted
     * {@code noexec} on a hardened host. Must be called before any of the libraries is used. Does not override a system
     * property that is already set.
     */
    public static void unpackTo(Path directory) {
        for (String property : new String[] {"jffi.extract.dir", "io.netty.native.workdir", "ZstdTempFolder"}) {
            if (System.getProperty(property) == null) {
                System.setProperty(property, directory.toAbsolutePath().toString());
            }
        }
    }

    /**
     * Makes Netty keep the files that it unpacks, until {@link #deleteKept}. A deleted library takes its space until the process ends, and
     * then another program could take what the next start needs. Must be called before Netty is used.
     */
    public static void keepFiles() {
        System.setProperty("io.netty.native.deleteLibAfterLoading", "false");
    }

    /** Deletes the files that an earlier process has kept in this directory. */
    public static void deleteKept(Path directory) throws IOException {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, "libnetty_*.so")) {
            for (Path file : files) {
                Files.deleteIfExists(file);
            }
        }
    }
}
