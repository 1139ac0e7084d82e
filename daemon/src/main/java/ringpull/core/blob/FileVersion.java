package ringpull.core.blob;

import java.io.FileDescriptor;
import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;

/**
 * The state of a blob's file. Every write changes it.
 *
 * @param key identifies the inode
 * @param changed the ctime, which no program can set. Adding or removing a hard link advances it too
 */
public record FileVersion(Object key, FileTime modified, FileTime changed) {
    /** How long the verification of an unchanged file is trusted. */
    public static final Duration TRUSTED = Duration.ofHours(1);

    /** How long a download's own verification is trusted. It has seen the bytes on their way to the disk, and not what the disk returns. */
    public static final Duration JUST_VERIFIED = Duration.ofMinutes(1);

    public static FileVersion of(Path file) throws IOException {
        Map<String, Object> all = Files.readAttributes(file, "unix:fileKey,lastModifiedTime,ctime");
        return new FileVersion(
                Objects.requireNonNull(all.get("fileKey")),
                (FileTime) Objects.requireNonNull(all.get("lastModifiedTime")),
                (FileTime) Objects.requireNonNull(all.get("ctime")));
    }

    /** Also works for a file that has been evicted, renamed or replaced since it was opened. */
    public static FileVersion of(BlobFile file) throws IOException {
        if (!file.channel().isOpen()) {
            throw new ClosedChannelException();
        }
        return of(Path.of("/proc/self/fd/" + Descriptors.number(file.channel())));
    }

    /** Java has no fstat(2) for a channel. */
    private static final class Descriptors {
        private static final Field DESCRIPTOR;
        private static final Method NUMBER;

        static {
            try {
                DESCRIPTOR = Class.forName("sun.nio.ch.FileChannelImpl").getDeclaredField("fd");
                DESCRIPTOR.setAccessible(true);
                NUMBER = Class.forName("sun.nio.ch.IOUtil").getMethod("fdVal", FileDescriptor.class);
            } catch (ReflectiveOperationException e) {
                throw new LinkageError("this Java runtime hides the descriptors of files: use Java 25", e);
            }
        }

        static int number(FileChannel channel) throws IOException {
            try {
                return (int) NUMBER.invoke(null, DESCRIPTOR.get(channel));
            } catch (ReflectiveOperationException e) {
                throw new IOException("cannot get the descriptor of a file", e);
            }
        }
    }
}
