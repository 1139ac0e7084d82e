package ringpull.origin;

import ringpull.core.blob.Repository;

/**
 * Remembers whether a registry itself, or a cache in front of it, has last served a tag or a repository. The registry can withdraw its own
 * grants while that cache is down. The methods do not block.
 */
public interface Grantors {
    /** Remembers nothing. */
    Grantors NONE = new Grantors() {};

    default void record(String name, boolean isRegistry) {}

    /** Returns false for an unknown name. */
    default boolean isRegistry(String name) {
        return false;
    }

    /** Whether the registry's last answer to this node was a refusal of the repository. */
    default boolean hasRefused(Repository repository) {
        return false;
    }
}
