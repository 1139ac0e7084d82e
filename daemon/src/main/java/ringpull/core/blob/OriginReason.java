package ringpull.core.blob;

import java.util.Arrays;
import java.util.Optional;

/** Why a node has read bytes from an origin, and not from another node. The labels appear in metrics and messages between members. */
public enum OriginReason {
    NO_HOLDER("no_holder", "no node had the blob"),
    SEARCH_TIMEOUT("search_timeout", "the search for a holder timed out"),
    PAUSED_HOLDER("paused_holder", "the holders were paused"),
    SLOW_HOLDER("slow_holder", "the origin was much faster than the holders"),
    SILENT_HOLDER("silent_holder", "the holders did not answer"),
    UNREACHABLE_HOLDER("unreachable_holder", "the connections to the holders failed"),
    BUSY_HOLDER("busy_holder", "the holders had too many readers"),
    AVOIDED_HOLDER("avoided_holder", "the holders had sent wrong or unverifiable data, or had been very slow"),
    NO_SWARM("no_swarm", "the node could not share the download with other nodes"),
    STORE_FULL("store_full", "the blob did not fit into the store"),
    STORE_FAILED("store_failed", "the store could not be read or written"),
    RANGE("range", "a client requested only a part of the blob"),
    KEEP_ALIVE("keep_alive", "a client needed data during verification"),
    PROBE("probe", "the node measured the origin's speed");

    private final String label;
    private final String meaning;

    OriginReason(String label, String meaning) {
        this.label = label;
        this.meaning = meaning;
    }

    /** Explains a label. Empty for one that only a later release knows. */
    public static Optional<String> meaning(String label) {
        return Arrays.stream(values())
                .filter(reason -> reason.label.equals(label))
                .map(reason -> reason.meaning)
                .findAny();
    }

    public String label() {
        return label;
    }
}
