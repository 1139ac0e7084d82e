package ringpull.core.limits;

/** The client's request for which a lookup asks the origin. It decides which request the origin gets. */
public enum NameRequest {
    /** A name is resolved, and nothing is downloaded yet. */
    HEAD,

    /** The same for a caller that has a record of its own and has already waited for the origin, or whose name cannot move. */
    QUICK_HEAD,

    /** A pull begins with the download of a manifest. */
    GET,

    /** The download of a manifest that this pull has just resolved. */
    GET_AFTER_HEAD,

    /** The download of a manifest that the index of this pull lists. */
    GET_OF_PART;

    public boolean isDownload() {
        return this == GET || continuesPull();
    }

    /** Whether an earlier request of the same pull has logged in. */
    public boolean continuesPull() {
        return this == GET_AFTER_HEAD || this == GET_OF_PART;
    }
}
