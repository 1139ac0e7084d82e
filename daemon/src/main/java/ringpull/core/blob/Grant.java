package ringpull.core.blob;

/**
 * One client's right to read one manifest or blob. An origin that is given it sends the client's credential.
 *
 * @param from a repository, or a file of the hub
 * @param authorization the client's Authorization header; never printed, and kept no longer than its request
 */
public record Grant(
        Source from, ContentKind kind, Digest digest, String mediaType, long sizeBytes, String authorization)
        implements Source {
    private static final int HOST_CHARS_MAX = 200;

    /** The source without a credential: {@link #from} for a grant, and otherwise the source itself. */
    public static Source origin(Source source) {
        return source instanceof Grant grant ? grant.from : source;
    }

    @Override
    public String wireHost() {
        String host = from.wireHost().replaceAll("[^a-z0-9.]+", "-").replaceAll("^-|-$", "");
        return host.substring(Math.max(0, host.length() - HOST_CHARS_MAX)) + PrivateSource.SUFFIX;
    }

    @Override
    public String wirePath() {
        return PrivateSource.PATH;
    }

    @Override
    public String toString() {
        return from + "@" + digest;
    }
}
