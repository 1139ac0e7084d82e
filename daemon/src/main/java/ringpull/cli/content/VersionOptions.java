package ringpull.cli.content;

import java.util.Optional;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.cli.common.NameArgument;
import ringpull.core.blob.Reference;
import ringpull.v1.PublishReply;
import ringpull.v1.PublishRequest;

/** The options that {@code add --name} and {@code tag} share. */
final class VersionOptions {
    @Option(
            names = "--base",
            paramLabel = "NAME",
            description = "Compute the deltas against this instead of the previous version. It must be on this node:"
                    + " ring://NAME[@VERSION], hf://org/model, the path of added files, or a digest.")
    private Optional<String> base = Optional.empty();

    @Option(
            names = "--keep",
            paramLabel = "N",
            description = "How many of the name's newest versions stay pinned. The name remembers it. The store needs"
                    + " space for one more, and if it lacks that, a lower number applies before the files are added."
                    + " Default: "
                    + NameRecord.DEFAULT_KEEP + ".")
    private Optional<Integer> keep = Optional.empty();

    boolean isGiven() {
        return base.isPresent() || keep.isPresent();
    }

    /** Completes the name of the base. */
    void prepare(ControlClient daemon) throws CommandFailed {
        if (base.isPresent()) {
            base = Optional.of(baseName(daemon, base.get()));
        }
    }

    /** @param name with {@code ring://} */
    PublishRequest.Builder request(String name) {
        PublishRequest.Builder request =
                PublishRequest.newBuilder().setName(name).setBase(base.orElse(""));
        keep.ifPresent(request::setKeep);
        return request;
    }

    /** Fails if the name has moved, but other nodes may not learn of it, or it lacks demanded copies. */
    static void checkConfirmed(PublishReply reply) throws CommandFailed {
        if (!reply.getUnconfirmed().isEmpty()) {
            throw new CommandFailed(
                    ExitCode.ACTION_NEEDED,
                    "other nodes may still get the previous version, because " + reply.getUnconfirmed()
                            + ": check ringpull members and the daemon's log, and run the command again");
        }
        if (!reply.getShortage().isEmpty()) {
            throw new CommandFailed(
                    ExitCode.ACTION_NEEDED,
                    "the name has moved, but a copy was released meanwhile, and " + reply.getShortage());
        }
    }

    /** A single word is a name in the ring, as after {@code --name}. */
    private static String baseName(ControlClient daemon, String typed) throws CommandFailed {
        return Reference.parse(typed) instanceof Reference.Image && !typed.contains("/")
                ? Reference.Published.of(typed).text()
                : NameArgument.local(daemon, typed);
    }
}
