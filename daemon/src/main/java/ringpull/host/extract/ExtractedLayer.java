package ringpull.host.extract;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import ringpull.core.layer.Declined;

/** A layer whose bytes have matched its diffID. No path in the confined process leads to its files. They are not synced. */
public final class ExtractedLayer {
    // The names in a job's folder.
    static final String FILES = "fs";
    static final String NOTES = "notes";

    private final Path job;
    private final boolean isBottom;
    private final long tarBytes;
    private final boolean wasParallel;

    ExtractedLayer(Path job, boolean isBottom, long tarBytes, boolean wasParallel) throws Declined {
        this.job = job;
        this.isBottom = isBottom;
        this.tarBytes = tarBytes;
        this.wasParallel = wasParallel;
        if (!Files.isDirectory(job, LinkOption.NOFOLLOW_LINKS)
                || !Files.isDirectory(folder(), LinkOption.NOFOLLOW_LINKS)) {
            throw new Declined(Declined.Kind.FAILED, "the extractor has left no folder");
        }
    }

    /** The future snapshot. It belongs to root, and has the mode 0755. */
    public Path folder() {
        return job.resolve(FILES);
    }

    /**
     * Creates devices, marks opaque folders, and gives missing parents the owner, mode and attributes that they have below. Call it
     * once, before the folder becomes a snapshot.
     *
     * @param lowerDirs the snapshots below, the top one first
     */
    public void complete(List<Path> lowerDirs) throws Declined {
        if (isBottom != lowerDirs.isEmpty()) {
            throw new Declined(Declined.Kind.FAILED, "the layer was extracted for another place in the image");
        }
        Optional<Path> notes = file(NOTES);
        try {
            if (notes.isPresent()) {
                new Completion(folder(), lowerDirs).apply(notes.get());
            }
        } catch (IOException e) {
            throw Declined.of(Declined.Kind.FAILED, e);
        }
    }

    public long tarBytes() {
        return tarBytes;
    }

    /** Whether several threads have inflated it. */
    public boolean wasParallel() {
        return wasParallel;
    }

    private Optional<Path> file(String name) {
        return Optional.of(job.resolve(name)).filter(path -> Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS));
    }
}
