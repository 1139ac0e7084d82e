package ringpull.volume.disk;

import java.io.IOException;
import ringpull.core.text.Quantities;
import ringpull.host.os.Descriptor;

/** Keeps {@code pull --to} and squashfs files from filling the target's file system. */
public final class FreeSpace {
    /** The space that stays free for other programs: this much, or a share of a small file system. */
    private static final long RESERVE_BYTES = 256L << 20;

    private static final int RESERVE_SHARE = 20;

    private FreeSpace() {}

    /** The file system has too little free space. */
    public static final class Exhausted extends IOException {
        private Exhausted(String message) {
            super(message);
        }
    }

    /** The space that must stay free on a file system of this size. */
    public static long reserveBytes(long totalBytes) {
        return Math.min(RESERVE_BYTES, totalBytes / RESERVE_SHARE);
    }

    /** Checks and takes the space for a file in one step, so that two threads do not count on the same. False if it was only checked. */
    public static synchronized boolean allocate(Descriptor folder, Descriptor file, long bytes) throws Exhausted {
        check(folder, bytes);
        return file.allocate(bytes);
    }

    /** Checks that this many more bytes may be written in a folder. Passes on file systems that report no size. */
    public static void check(Descriptor folder, long bytes) throws Exhausted {
        Descriptor.Space space = folder.space();
        long totalBytes = space.totalBytes();
        long freeBytes = space.freeBytes();
        long reserveBytes = reserveBytes(totalBytes);
        if (totalBytes > 0 && bytes > 0 && freeBytes >= 0 && bytes > freeBytes - reserveBytes) {
            throw new Exhausted(
                    "not enough free space on the target disk: " + Quantities.bytes(bytes) + " are needed and "
                            + Quantities.bytes(freeBytes) + " are free, of which " + Quantities.bytes(reserveBytes)
                            + " must stay free. Free disk space");
        }
    }
}
