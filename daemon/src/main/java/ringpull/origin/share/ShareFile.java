package ringpull.origin.share;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.PrivateNames;
import ringpull.core.blob.Source;
import ringpull.host.os.Consistency;
import ringpull.host.os.FileStatus;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.url.RemoteFile;
import ringpull.origin.url.UrlOrigin;

/** One version of a file on a shared file system, which one pull has opened, or a part of it. Thread-safe. */
final class ShareFile implements RemoteFile, RemoteFile.Opener {
    private final OpenFile file;
    private final long startOffset;
    private final long sizeBytes;
    private final Digest version;
    private final boolean isRecent;
    private final long settledNanos;
    private final UrlOrigin origin;

    /** Each pull has its own name, so it never reads through another user's descriptor by that name. */
    private final String key = UUID.randomUUID().toString();

    /** Those of the whole file and of its parts, which end with the descriptor. */
    private final Set<Source> names;

    /**
     * @param isRecent see {@link FileStatus#isRecent}
     * @param settledNanos the {@link System#nanoTime} from which any change gives the file another ctime
     */
    ShareFile(OpenFile file, Digest version, boolean isRecent, long settledNanos, UrlOrigin origin) {
        this(file, 0, file.status.sizeBytes(), version, isRecent, settledNanos, origin, ConcurrentHashMap.newKeySet());
    }

    private ShareFile(
            OpenFile file,
            long startOffset,
            long sizeBytes,
            Digest version,
            boolean isRecent,
            long settledNanos,
            UrlOrigin origin,
            Set<Source> names) {
        this.file = file;
        this.names = names;
        this.startOffset = startOffset;
        this.sizeBytes = sizeBytes;
        this.version = version;
        this.isRecent = isRecent;
        this.settledNanos = settledNanos;
        this.origin = origin;
    }

    /** Equal on all nodes. */
    static Digest version(Path root, ShareMount mount, Path path, FileStatus status) {
        // The prefix keeps out the stored records of such a file that were made through the page cache.
        String type = mount.consistency() == Consistency.COHERENT ? mount.type() : "uncached " + mount.type();
        String text = "share " + type + " " + status.inode() + " " + status.owner() + " " + status.sizeBytes() + " "
                + status.modified() + " " + status.changed() + " " + root + "\0" + path;
        return Digest.of(text.getBytes(StandardCharsets.UTF_8));
    }

    @Override
    public Source name() {
        Source name = origin.register(file.share.root.toString(), key, this);
        names.add(name);
        return name;
    }

    @Override
    public Source name(Version only) {
        return name();
    }

    /** Waits if the file has only just changed. */
    @Override
    public Version version() throws OriginException, InterruptedException {
        long waitNanos = settledNanos - System.nanoTime();
        if (waitNanos > 0) {
            TimeUnit.NANOSECONDS.sleep(waitNanos);
            requireUnchanged();
        }
        return new Version(sizeBytes, version.hex());
    }

    /**
     * No URL has this name, because the text of its hash does not begin with a scheme. A recently changed file has a name of its own,
     * so the ring reads it once more when it has settled.
     */
    @Override
    public ImageName versionName() {
        ImageName name = PrivateNames.privateVersion(new ImageName(new Source.Url(version.hex()), version.hex()));
        return isRecent ? PrivateNames.recent(name) : name;
    }

    @Override
    public boolean isConfirmed() {
        return true;
    }

    @Override
    public boolean isPrivate() {
        return true;
    }

    @Override
    public boolean hasStrongTag() {
        return true;
    }

    @Override
    public void requireUnchanged() throws OriginException, InterruptedException {
        try {
            file.checkUnchanged();
        } catch (IOException e) {
            throw new OriginException.Malformed(String.valueOf(e.getMessage()));
        }
    }

    /** A stream checks the version only at its end, which a member may not have reached. */
    @Override
    public void confirmRead() throws OriginException, InterruptedException {
        requireUnchanged();
    }

    @Override
    public OriginStream open(long offset) throws OriginException, InterruptedException {
        return open(offset, Long.MAX_VALUE);
    }

    @Override
    public OriginStream openRun(ByteRange run) throws OriginException, InterruptedException {
        return open(run.offset(), run.length());
    }

    /** A download opens a stream again after a failure, and must then learn that the file has changed. */
    private OriginStream open(long offset, long length) throws OriginException, InterruptedException {
        requireUnchanged();
        return new ShareStream(file, sizeBytes, startOffset + offset, Math.min(length, sizeBytes - offset));
    }

    @Override
    public Optional<RemoteFile> part(ByteRange range) {
        String text = "share part " + version + " " + range.offset() + " " + range.length();
        Digest name = Digest.of(text.getBytes(StandardCharsets.UTF_8));
        return Optional.of(new ShareFile(
                file, startOffset + range.offset(), range.length(), name, isRecent, settledNanos, origin, names));
    }

    @Override
    public boolean isResumable() {
        return true;
    }

    @Override
    public boolean isStalled(long times) {
        return file.isStalled(times);
    }

    @Override
    public void onStall(Consumer<String> listener) {
        file.onStall(() -> listener.accept(file.share.root.toString()));
    }

    void closeUnused() {
        file.closeUnused();
    }

    @Override
    public void close() {
        names.forEach(origin::unregister);
        file.close();
    }
}
