package ringpull.cli.pull;

import java.util.List;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.volume.pull.PullTarget;
import ringpull.volume.pull.ShareLister;

/** Where a pull puts its targets. One instance serves a command, also across restarts of the daemon. */
interface Destination extends AutoCloseable {
    /** Downloads one target, puts it in its place, and reports that. */
    void receive(TargetPull pull) throws CommandFailed;

    /** Runs once, before any download. */
    default void plan(ControlClient daemon, List<PullTarget> all) throws CommandFailed {
        ShareLister.check(daemon, all);
    }

    /** Passes the targets to the loop. Runs again after a restart of the daemon. */
    default void fill(ControlClient daemon, PullLoop loop, List<PullTarget> all) throws CommandFailed {
        loop.holdAgain(daemon);
        loop.run(daemon, all, false);
        loop.printTotal();
    }

    /** Throws if no target may follow one that has failed with this message. */
    default void checkMayContinue(PullTarget failed, String message) throws CommandFailed {}

    /** The end of the message if the command is interrupted now. Thread-safe. */
    default String warning() {
        return "";
    }

    /** Whether the pull is only a step of another command, which shows nothing but its downloads. */
    default boolean isQuiet() {
        return false;
    }

    @Override
    default void close() {}
}
