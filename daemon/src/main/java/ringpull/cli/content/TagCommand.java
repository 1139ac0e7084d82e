package ringpull.cli.content;

import com.fasterxml.jackson.databind.node.ObjectNode;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.cli.common.NameArgument;
import ringpull.cli.pull.StorePull;
import ringpull.core.blob.Reference;
import ringpull.v1.PublishReply;
import ringpull.v1.PublishRequest;
import ringpull.v1.ResolveRequest;
import ringpull.volume.pull.ExactName;
import ringpull.volume.pull.PullTarget;

/** {@code ringpull tag}. */
@Command(
        name = "tag",
        header = "Move a published name to a version that the ring has.",
        description = {
            "Makes SOURCE the current version of ring://NAME, to promote it or to roll back. ringpull ls ring://NAME"
                    + " lists the versions.",
            "",
            "This publishes a version as add --name does, and works on any node. This node downloads and pins the"
                    + " version before the name moves, so it stays when its first name moves on. Exit code 3 means that"
                    + " other nodes may still get the previous version."
        },
        footer = {
            "  ringpull tag ring://acme/canary acme/policy",
            "  ringpull tag ring://acme/policy@4bc453b53cb3 acme/policy",
            "",
            "Keys of --json: name, root (the version), base (the version that the deltas need), moved_bytes (what a"
                    + " node with the base downloads), copies (the nodes)"
        })
public final class TagCommand extends ControlCommand {
    private final boolean terminal;

    @Parameters(
            index = "0",
            paramLabel = "SOURCE",
            description = "ring://NAME[@VERSION], or the digest or the path of added files.")
    private String source = "";

    @Parameters(index = "1", paramLabel = "NAME", description = "The name to move. It need not exist yet.")
    private String name = "";

    @Mixin
    private VersionOptions version = new VersionOptions();

    @Mixin
    private CopiesOption copies = new CopiesOption();

    public TagCommand(boolean terminal) {
        this.terminal = terminal;
    }

    @Override
    protected int ask(ControlClient daemon) throws CommandFailed {
        String from = source();
        String target = Reference.Published.of(name).text();
        daemon.members(); // fails with advice if no daemon runs, or the caller is no administrator
        version.prepare(daemon);
        PublishRequest.Builder asked = copies.addTo(version.request(target), false);
        daemon.prepare(asked.build());

        String root = daemon.resolve(ResolveRequest.newBuilder().setName(from).build(), _ -> {})
                .getVersion();
        PublishRequest request = asked.setRoot(root).build();
        daemon.prepare(request);
        // The source's name may move meanwhile.
        String exact = Reference.parse(from) instanceof Reference.Published ? ExactName.of(from, root) : root;
        var _ = new StorePull(this, daemon, terminal)
                .pull(PullTarget.of(exact, false), ResolveRequest.getDefaultInstance());

        ObjectNode json = Json.object().put("name", target).put("root", root);
        PublishReply reply = daemon.publish(request);
        copies.report(reply.getHoldersList(), json);
        if (json()) {
            Json.print(out(), json.put("base", reply.getBase()).put("moved_bytes", reply.getMovedBytes()));
        } else {
            out().println(target + " is " + root + copies.summary());
        }
        reply.getNotesList().forEach(note -> err().println("ringpull: " + note));
        VersionOptions.checkConfirmed(reply);
        return ExitCode.DONE;
    }

    /** A name without a scheme is one in the ring, like the command's second argument. */
    private String source() throws CommandFailed {
        return switch (Reference.parse(source)) {
            case Reference.Published _, Reference.Blob _, Reference.Added _ -> NameArgument.of(source);
            case Reference.Image image
            when !image.hasScheme() -> Reference.Published.of(source).text();
            default ->
                throw new CommandFailed(
                        ExitCode.WRONG_USAGE,
                        "SOURCE must be ring://NAME[@VERSION], or the digest or the path of added files. To publish"
                                + " other files, pull them with --to, and run ringpull add DIR --name");
        };
    }
}
