package ringpull.store.rocksdb;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.config.Config;
import ringpull.core.config.TestConfig;
import ringpull.e2e.NeedsRoot;
import ringpull.host.os.TestMount;

/** A store on a file system of its own. */
@NeedsRoot
abstract class MountedStore {
    private static final Config.Store MORE_THAN_THERE_IS = TestConfig.quota(1L << 40);

    @TempDir
    Path directory;

    Path mountPoint;
    private @Nullable TestMount mount;

    /** Not from the mounted file system, which would be busy then until this process ends. */
    @BeforeAll
    static void loadLibrary(@TempDir Path elsewhere) throws IOException {
        new NativeLibrary(elsewhere).load();
    }

    @BeforeEach
    void mount() throws IOException, InterruptedException {
        mountPoint = Files.createDirectory(directory.resolve("mounted"));
        mount = mount(mountPoint);
    }

    /** Mounts the file system that the test is about. */
    abstract TestMount mount(Path at) throws IOException, InterruptedException;

    @AfterEach
    void unmount() throws IOException, InterruptedException {
        if (mount != null) {
            mount.close();
        }
    }

    RocksBlobStore open() throws IOException {
        return open(MORE_THAN_THERE_IS);
    }

    RocksBlobStore open(Config.Store limits) throws IOException {
        return RocksBlobStore.open(mountPoint.resolve("state"), limits, InstantSource.system());
    }

    long free() throws IOException {
        return Files.getFileStore(mountPoint).getUsableSpace();
    }
}
