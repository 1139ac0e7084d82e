package ringpull.cli.content;

import java.util.Optional;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.NameArgument;
import ringpull.core.blob.Reference;
import ringpull.v1.PublishReply;
import ringpull.v1.PublishRequest;

/** The options that {@code add --name} and {@code tag} share. */
final class VersionOptions {
    private static final int KEEP = 3;

    @Option(
            names = "--base",
            paramLabel = "NAME",
            description = "Compute the deltas against this instead of the previous version. It must be on this node:"
                    + " ring://NAME[@VERSION], hf://org/model, the path of added files, or a digest.")
    private Optional<String> base = Optional.empty();

    @Option(
            names = "--keep",
            paramLabel = "N",
            description = "How many of the versions that this node has published under the name stay pinned. This node"
                    + " remembers it for the name, and so do nodes that keep copies. Default: " + KEEP + ".")
    private Optional<Integer> keep = Optional.empty();

    boolean isGiven() {
        return base.isPresent() || keep.isPresent();
    }

    Optional<Integer> keep() {
        return keep;
    }

    /** Checks the options, and completes the name of the base. */
    void prepare(ControlClient daemon) throws CommandFailed {
        if (keep.orElse(KEEP) < 0) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--keep must not be negative");
        }
        if (base.isPresent()) {
            base = Optional.of(baseName(daemon, base.get()));
        }
    }

    /** @param name with {@code ring://} */
    PublishRequest.Builder request(String name) {
        return PublishRequest.newBuilder()
                .setName(name)
                .setBase(base.orElse(""))
                .setKeep(keep.orElse(KEEP))
                .setIsKeepGiven(keep.isPresent());
    }

    /** Fails if other nodes may not learn of the version. */
    static void checkConfirmed(PublishReply reply) throws CommandFailed {
        if (!reply.getIsConfirmed()) {
            throw new CommandFailed(
                    ExitCode.ACTION_NEEDED,
                    "no other node has recorded the new version, so they may still get the previous one: check"
                            + " ringpull members and the daemon's log, and run the command again");
        }
    }

    /** A single word is a name in the ring, as after {@code --name}. */
    private static String baseName(ControlClient daemon, String typed) throws CommandFailed {
        return Reference.parse(typed) instanceof Reference.Image && !typed.contains("/")
                ? Reference.Published.of(typed).text()
                : NameArgument.local(daemon, typed);
    }
}
