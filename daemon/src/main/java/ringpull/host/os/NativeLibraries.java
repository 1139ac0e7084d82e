package ringpull.host.os;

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
}
