package ringpull.catalog.url;

import ringpull.core.blob.Source;
import ringpull.core.manifest.ContentPart;

/** The store has no space for the file behind a URL. The file can still be read from {@link #source} without storing it. */
public final class FileDoesNotFit extends Exception {
    private final Source source;
    private final ContentPart file;

    FileDoesNotFit(Source source, ContentPart file, Exception cause) {
        super(cause.getMessage(), cause);
        this.source = source;
        this.file = file;
    }

    public Source source() {
        return source;
    }

    /** Its digest may be {@link ContentPart#UNKNOWN_DIGEST}. */
    public ContentPart file() {
        return file;
    }
}
