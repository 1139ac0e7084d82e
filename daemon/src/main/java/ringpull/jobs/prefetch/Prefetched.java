package ringpull.jobs.prefetch;

/**
 * How far an image or a model is that the configuration wants here.
 *
 * @param name as the configuration writes it
 * @param missingBytes as far as it is known what the name means
 * @param note why it is not here; may be empty
 */
public record Prefetched(String name, State state, long missingBytes, String note) {
    /** A failure needs somebody's hand, or another try. */
    public enum State {
        HERE,
        MISSING,
        FAILED
    }
}
