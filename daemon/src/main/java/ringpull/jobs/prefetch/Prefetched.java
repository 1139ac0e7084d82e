package ringpull.jobs.prefetch;

/**
 * The state of one {@code [prefetch]} image or model.
 *
 * @param name as the configuration writes it
 * @param missingBytes 0 while the name is unresolved
 * @param note why it is not here; may be empty
 */
public record Prefetched(String name, State state, long missingBytes, String note) {
    /** {@code FAILED} needs the operator's action or a retry. */
    public enum State {
        HERE,
        MISSING,
        FAILED
    }
}
