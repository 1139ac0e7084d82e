package ringpull.host.os;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.abort;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import jnr.ffi.Memory;
import jnr.ffi.Pointer;
import jnr.ffi.Runtime;
import ringpull.transport.Await;

/** A file system of its own, for as long as a test needs it. Where mounting is impossible the test does not run; in CI it fails. */
public final class TestMount implements AutoCloseable {
    private static final long FS_IOC_SHUTDOWN = 0x8004587dL;
    private static final int WITHOUT_LOG_FLUSH = 2;
    private static final int XFS_MAGIC = 0x58465342;

    private final Path mountPoint;

    private TestMount(Path mountPoint) {
        this.mountPoint = mountPoint;
    }

    /** @param mountPoint an empty directory */
    public static TestMount tmpfs(Path mountPoint, String options) throws IOException, InterruptedException {
        return mount(mountPoint, "-t", "tmpfs", "-o", options, "ringpull-test");
    }

    /** One that has no direct I/O. */
    public static TestMount ramfs(Path mountPoint) throws IOException, InterruptedException {
        return mount(mountPoint, "-t", "ramfs", "ringpull-test");
    }

    /** One that has no fallocate: an ext2 in a file. */
    public static TestMount ext2(Path mountPoint, Path image, int mib) throws IOException, InterruptedException {
        try (RandomAccessFile file = new RandomAccessFile(image.toFile(), "rw")) {
            file.setLength((long) mib << 20);
        }
        if (run("mkfs.ext2", "-q", "-F", "-m", "0", image.toString()) != 0) {
            abort("mkfs.ext2 does not work here (Debian, Ubuntu: e2fsprogs)");
        }
        return mount(mountPoint, "-o", "loop", image.toString());
    }

    /** A journalled one in a file, which can {@link #losePower}. */
    public static TestMount ext4(Path mountPoint, Path image, int mib, String... mkfsOptions)
            throws IOException, InterruptedException {
        try (RandomAccessFile file = new RandomAccessFile(image.toFile(), "rw")) {
            file.setLength((long) mib << 20);
        }
        List<String> mkfs = new ArrayList<>(List.of("mkfs.ext4", "-q", "-F", "-m", "0"));
        mkfs.addAll(List.of(mkfsOptions));
        mkfs.add(image.toString());
        if (run(mkfs.toArray(new String[0])) != 0) {
            abort("mkfs.ext4 does not work here (Debian, Ubuntu: e2fsprogs)");
        }
        return mount(mountPoint, "-o", "loop", image.toString());
    }

    /** One where files can share blocks. */
    public static TestMount xfs(Path mountPoint, Path image) throws IOException, InterruptedException {
        try (RandomAccessFile file = new RandomAccessFile(image.toFile(), "rw")) {
            file.setLength(512L << 20);
        }
        if (run("mkfs.xfs", "-q", image.toString()) != 0) {
            abort("mkfs.xfs does not work here (Debian, Ubuntu: xfsprogs)");
        }
        return mount(mountPoint, "-o", "loop", image.toString());
    }

    /**
     * From now on nothing reaches the disk, not even the journal: what was not synced is lost. Unlike in a real power cut, programs
     * keep running, and an fsync that overlaps this call can return 0 without having written. So an acknowledgement counts only if
     * it came before this call began.
     */
    public void losePower() throws IOException {
        Pointer how = Memory.allocateDirect(Runtime.getSystemRuntime(), Integer.BYTES);
        how.putInt(0, WITHOUT_LOG_FLUSH);
        try (Descriptor root = Descriptor.openFolder(mountPoint)) {
            assertThat(Libc.LIBC.ioctl(root.number(), FS_IOC_SHUTDOWN, how)).isZero();
        }
    }

    /**
     * Mounts the file system again, from a copy of the image. An open file or another mount namespace may keep the old
     * one, and the kernel would then mount that again, without power. For the same reason, XFS must accept its UUID twice.
     */
    public TestMount again(Path image) throws IOException, InterruptedException {
        Mounts.detach(mountPoint);
        Path copy = image.resolveSibling("copy-of-" + image.getFileName());
        assertThat(run("cp", "--sparse=always", image.toString(), copy.toString()))
                .isZero();
        Files.move(copy, image, StandardCopyOption.REPLACE_EXISTING);
        return mount(mountPoint, "-o", isXfs(image) ? "loop,nouuid" : "loop", image.toString());
    }

    private static boolean isXfs(Path image) throws IOException {
        try (RandomAccessFile file = new RandomAccessFile(image.toFile(), "r")) {
            return file.readInt() == XFS_MAGIC;
        }
    }

    /** Like {@link #losePower} and {@link #again}, for an ext4 without a journal. It keeps what has reached the device, and needs a repair. */
    public TestMount againAfterCheck(Path image) throws IOException, InterruptedException {
        Path copy = image.resolveSibling("copy-of-" + image.getFileName());
        assertThat(run("cp", "--sparse=always", image.toString(), copy.toString()))
                .isZero();
        Mounts.detach(mountPoint);
        assertThat(run("sh", "-c", "e2fsck -fy \"$0\" > /dev/null 2>&1", copy.toString()))
                .isLessThan(4);
        Files.move(copy, image, StandardCopyOption.REPLACE_EXISTING);
        return mount(mountPoint, "-o", "loop", image.toString());
    }

    private static TestMount mount(Path mountPoint, String... arguments) throws IOException, InterruptedException {
        if (!System.getProperty("user.name").equals("root")) {
            abort("it mounts a file system, which only root may");
        }
        List<String> command = new ArrayList<>(List.of("mount"));
        command.addAll(List.of(arguments));
        command.add(mountPoint.toString());
        if (run(command.toArray(new String[0])) != 0) {
            abort("this kernel or container does not let it mount: " + command);
        }
        return new TestMount(mountPoint);
    }

    static int run(String... command) throws IOException, InterruptedException {
        try {
            return new ProcessBuilder(command).inheritIO().start().waitFor();
        } catch (IOException e) {
            return -1; // not installed
        }
    }

    private boolean hasOpenFiles() throws IOException {
        try (DirectoryStream<Path> descriptors = Files.newDirectoryStream(Path.of("/proc/self/fd"))) {
            for (Path descriptor : descriptors) {
                try {
                    if (Files.readSymbolicLink(descriptor).startsWith(mountPoint)) {
                        return true;
                    }
                } catch (IOException e) {
                    // It has just been closed.
                }
            }
        }
        return false;
    }

    /**
     * Fails if this process has leaked a descriptor. Other processes may keep the mount busy: one that a concurrent test is starting has
     * copies of all descriptors.
     */
    @Override
    public void close() throws IOException {
        try {
            Await.until("all files in " + mountPoint + " to be closed", () -> !hasOpenFiles());
            assertThat(run("umount", "--lazy", mountPoint.toString())).isZero();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
