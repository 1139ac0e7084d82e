package ringpull.host.setup;

import java.nio.file.Path;
import java.util.Optional;

/**
 * The state of one subdirectory of a hosts directory, and what setup does with it. {@link HostsPlanner} computes it, and
 * {@link HostsSetup} applies it or reports it.
 *
 * @param registry {@code _default} for all registries that have no subdirectory
 * @param present the text of its {@code hosts.toml}
 * @param isMirrored whether that text sends pulls to the mirror
 * @param isStale whether Ringpull wrote that text for other CAs than the directory has now
 * @param brokenRule the site's rule that would not hold with the mirror
 */
record HostsPlan(
        Path directory,
        String registry,
        Optional<String> present,
        boolean isMirrored,
        boolean isStale,
        Optional<SetupFinding> brokenRule,
        Action action) {

    sealed interface Action {}

    /** Creates nothing, because a new directory would hide the site's settings. */
    record Refuse(Path siteDefault) implements Action {}

    /**
     * Writes a file that Ringpull owns.
     *
     * @param source the subdirectory of another hosts directory whose settings it takes over
     */
    record Generate(Optional<Path> source) implements Action {}

    /** Keeps the mirror out of the site's file, because of {@link HostsPlan#brokenRule}. */
    record Retract() implements Action {}

    /** Leaves the text of the site's file, which already names the mirror. */
    record Keep() implements Action {}

    /**
     * Adds the mirror to the site's file.
     *
     * @param isFirst false if Ringpull has added to it before, and so needs neither consent nor a backup
     */
    record Extend(boolean isFirst) implements Action {}

    Path file() {
        return directory.resolve(HostsDirectory.FILE);
    }

    String text() {
        return present.orElse("");
    }

    boolean isDefault() {
        return registry.equals(HostsDirectory.DEFAULT);
    }
}
