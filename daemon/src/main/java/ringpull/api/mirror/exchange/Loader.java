package ringpull.api.mirror.exchange;

/**
 * What a model loader may receive of a file before it is verified. {@link #of} decides that, and src/test/resources/loaders.txt has its
 * table.
 *
 * @param sizeBytes of the file, as the hub reports it
 * @param mayReadPart whether a small range may be sent without the download of the whole file, and so without its verification
 */
public record Loader(long sizeBytes, KeepAlive keepAlive, boolean mayReadPart, Early early) {
    /** The client retries without a limit if each attempt has some bytes. So it first stops reading along, and is then refused. */
    private static final int CUTS_WITH_EARLY_BYTES = 1;

    private static final int CUTS_MAX = 8;

    /** What keeps the loader from timing out until the file is verified. */
    public enum KeepAlive {
        /** Single bytes of the headers. The loader receives no unverified byte. */
        HEADERS,
        /** Single unverified bytes of the body. */
        BYTES,
        /** Unverified pieces of the body that fill a proxy's buffer. */
        PIECES
    }

    /** What the loader may receive of a file that is not verified yet, apart from small ranges and keep-alive bytes. */
    public enum Early {
        NOTHING,
        /** Its range from the hub, until clients have read half of the file. */
        RANGE,
        /** Its range from the hub, because the file does not fit into the store. */
        EVERY_RANGE,
        /** The bytes that the download releases, because the loader discards its file after a failure. */
        DOWNLOAD,
        /** Nothing, and it must discard what it has: it resumes a response that may have been a {@link #DOWNLOAD}. */
        START_OVER,
        /** An error, because it has started over too often. */
        GIVE_UP,
        /** The same as {@link #DOWNLOAD}, for a reader that uses each byte at once, and so cannot start over. */
        STREAM
    }

    /**
     * @param isDownload whether the URL has the mark that the response to a HEAD puts into it
     * @param mayResumeElsewhere whether a resume could reach a node that continues it, and so lets the client keep early bytes
     */
    public record Request(HubClient client, RequestedRange range, boolean isDownload, boolean mayResumeElsewhere) {
        /** Whether huggingface_hub itself has sent the request, and not hf_transfer or a proxy. */
        boolean isFromHub() {
            return client.kind() == HubClient.Kind.HUGGINGFACE_HUB && !client.isProxied();
        }

        /** Version 1.18 is the first that discards a failed download, and 1.20 the first that retries after a cut. */
        public boolean canStartOver() {
            return isFromHub() && client.isHubSince(1, 20) && !mayResumeElsewhere;
        }
    }

    /**
     * @param fits whether the store could hold the file
     * @param isNamedByDigest whether its ETag is its SHA-256. Otherwise another node may relay a resume to the hub
     * @param mustBeVerified whether a signature policy or the configuration forbids unverified bytes
     * @param cuts how often in a row this daemon's downloads of the file have been cut
     */
    public record File(
            long sizeBytes,
            boolean isDataset,
            boolean fits,
            boolean isNamedByDigest,
            boolean mustBeVerified,
            int cuts) {}

    public static Loader of(Request request, File file) {
        boolean mayReadPart = request.range.isBounded() && !readsAll(request, file.sizeBytes) && !file.mustBeVerified;
        Early early = file.isDataset ? ofDataset(request, file) : ofModel(request, file);
        return new Loader(file.sizeBytes, request.client.keepAlive(), mayReadPart, early);
    }

    private static Early ofDataset(Request request, File file) {
        if (!request.isFromHub() || request.isDownload || file.mustBeVerified) {
            return Early.NOTHING;
        }
        if (request.range.isBounded()) {
            return file.fits ? Early.RANGE : Early.EVERY_RANGE;
        }
        boolean marksDownloads = request.client.resolvesRelativeLocation() || request.client.knowsSite();
        return marksDownloads && file.isNamedByDigest ? Early.STREAM : Early.NOTHING;
    }

    private static Early ofModel(Request request, File file) {
        if (!request.canStartOver()) {
            return Early.NOTHING;
        }
        if (request.range.isResume()) {
            // Only a download receives early bytes.
            if (!request.isDownload) {
                return Early.NOTHING;
            }
            return file.cuts < CUTS_MAX ? Early.START_OVER : Early.GIVE_UP;
        }
        boolean readsAlong = request.isDownload
                && !request.range.isRange()
                && file.isNamedByDigest
                && !file.mustBeVerified
                && file.cuts <= CUTS_WITH_EARLY_BYTES;
        return readsAlong ? Early.DOWNLOAD : Early.NOTHING;
    }

    /** Rust's hf-hub reads whole files, after a request for byte 0. The last range of hf_transfer is one byte too long. */
    private static boolean readsAll(Request request, long sizeBytes) {
        return request.range instanceof RequestedRange.From(long first, long last)
                && (last == sizeBytes
                        || (last > 0 && request.client.kind() == HubClient.Kind.RUST)
                        || (last >= sizeBytes - 1 && isRound(first)));
    }

    /** The last of a downloader's equal pieces begins at such an offset, and a footer does not. */
    private static boolean isRound(long offset) {
        return offset > 0 && (offset % (1 << 20) == 0 || offset % 1_000_000 == 0);
    }
}
