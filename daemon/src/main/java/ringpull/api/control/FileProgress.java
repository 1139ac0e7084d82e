package ringpull.api.control;

import java.util.Optional;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.url.UrlFiles;
import ringpull.core.manifest.ContentPart;

/** Passes on the progress of a URL's file, and remembers its blob. Thread-safe. */
final class FileProgress implements UrlFiles.Progress {
    private final UrlFiles.Progress next;
    private volatile Optional<ContentPart> lastPart = Optional.empty();

    FileProgress(UrlFiles.Progress next) {
        this.next = next;
    }

    /** The blob whose progress was reported last. */
    Optional<ContentPart> lastPart() {
        return lastPart;
    }

    @Override
    public void accept(PartProgress step) {
        lastPart = Optional.of(step.part());
        next.accept(step);
    }

    @Override
    public void reads(long receivedBytes, long sizeBytes) {
        next.reads(receivedBytes, sizeBytes);
    }

    @Override
    public void waitsFor(String reader) {
        next.waitsFor(reader);
    }
}
