package ringpull.volume.importer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Periodic;
import ringpull.volume.disk.FreeSpace;

/**
 * The file from which one job step runs: a hard link in the step's folder, which is inside the user's private folder.
 *
 * <p>The private folder also has a record for each image, with the name of its file among the {@link SharedFiles} and the identity of the
 * inode. A file is linked first and compared afterwards, so another user who changes the shared folder can only cause a new build. The
 * record is also the lock that makes the user's steps build one at a time.
 */
public final class StepFile {
    /** The importer's script knows these two names. */
    private static final String IMAGE = "image.sqsh";

    private static final String SURPLUS = "surplus";

    private static final int RECORD_BYTES_MAX = 512;
    private static final long SPARE_BYTES = 16 << 20;
    private static final Duration POLL = Duration.ofMillis(50);
    private static final Duration HEARTBEAT = Duration.ofSeconds(2);

    /** Slurm can suspend the step that holds the lock. The others build files of their own after this time without a heartbeat. */
    private static final Duration SILENCE_MAX = Duration.ofSeconds(30);

    private final SharedFiles shared;
    private final Path step;
    private final Path file;

    /** Creates the file. */
    @FunctionalInterface
    public interface Builder {
        void write(Path file) throws IOException, InterruptedException;
    }

    public StepFile(SharedFiles shared, Path step) {
        this.shared = shared;
        this.step = step;
        this.file = step.resolve(IMAGE);
    }

    /**
     * Links the cached file, or builds it. Then applies the limits.
     *
     * @param key equal for equal content
     * @param waiting called repeatedly while another step builds the file
     */
    public void provide(String key, Builder builder, Runnable waiting) throws IOException, InterruptedException {
        Path record = step.resolveSibling(Digest.of(key.getBytes(UTF_8)).hex());
        Path cached;
        try (FileChannel channel = FileChannel.open(record, CREATE, READ, WRITE)) {
            lock(record, channel, waiting);
            Optional<Path> found = reuse(channel);
            cached = found.isPresent() ? found.get() : build(builder, channel);
        }
        if (!shared.trim(cached)) {
            Files.createSymbolicLink(step.resolve(SURPLUS), cached);
        }
    }

    private static void lock(Path record, FileChannel channel, Runnable waiting)
            throws IOException, InterruptedException {
        FileTime heartbeat = FileTime.fromMillis(0);
        long heardNanos = System.nanoTime();
        while (channel.tryLock() == null && System.nanoTime() - heardNanos < SILENCE_MAX.toNanos()) {
            FileTime latest = Files.getLastModifiedTime(record);
            if (!latest.equals(heartbeat)) {
                heartbeat = latest;
                heardNanos = System.nanoTime();
            }
            waiting.run();
            Thread.sleep(POLL);
        }
    }

    private Optional<Path> reuse(FileChannel record) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(RECORD_BYTES_MAX);
        record.read(bytes, 0);
        String[] lines = UTF_8.decode(bytes.flip()).toString().split("\n", -1);
        if (lines.length < 4 || !lines[1].matches("[0-9a-f-]+\\.sqsh")) {
            return Optional.empty();
        }
        Path cached = shared.folder().resolve(lines[1]);
        try {
            Files.createLink(file, cached);
        } catch (FileSystemException e) {
            return Optional.empty(); // evicted
        }
        if (identity().equals(lines[2])) {
            return Optional.of(cached);
        }
        Files.delete(file);
        return Optional.empty();
    }

    /** The number of a deleted inode is used again, but no user can set the time of creation. */
    private String identity() throws IOException {
        return new TreeMap<>(Files.readAttributes(
                        file, "unix:uid,mode,ino,size,creationTime,lastModifiedTime", NOFOLLOW_LINKS))
                .toString();
    }

    private Path build(Builder builder, FileChannel record) throws IOException, InterruptedException {
        Periodic heartbeat = Periodic.platform("heartbeat");
        heartbeat.start(HEARTBEAT, () -> beat(record));
        try {
            builder.write(file);
        } finally {
            heartbeat.stop(); // an interrupt would close the channel
        }
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("r--------"));
        // A random name tells other users nothing about the image.
        Path cached = Files.createLink(shared.folder().resolve(UUID.randomUUID() + ".sqsh"), file);
        record.write(UTF_8.encode("\n" + cached.getFileName() + "\n" + identity() + "\n"), 0);
        return cached;
    }

    /** Rewrites the empty first line. Setting the time would open and close the file, which releases the lock. */
    private static void beat(FileChannel record) {
        try {
            record.write(UTF_8.encode("\n"), 0);
        } catch (IOException e) {
            // Waiting steps then build files of their own.
        }
    }

    /** Evicts unused files if the builder could not write this many more bytes. Downloads and other builds may use the same disk. */
    public void reserve(long bytes) throws IOException {
        File disk = step.toFile();
        long missingBytes = bytes + FreeSpace.reserveBytes(disk.getTotalSpace()) - disk.getUsableSpace();
        if (missingBytes + SPARE_BYTES > 0) {
            shared.free(missingBytes, missingBytes + SPARE_BYTES);
        }
    }
}
