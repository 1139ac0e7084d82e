package ringpull.cli.content;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.FileSystemLoopException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.cli.common.NameArgument;
import ringpull.cli.common.Text;
import ringpull.core.blob.Digest;
import ringpull.jobs.local.AddClient;
import ringpull.v1.NameAddedRequest;
import ringpull.v1.PinRequest;
import ringpull.v1.PublishReply;
import ringpull.volume.list.FolderFiles;

/** {@code ringpull add}. */
@Command(
        name = "add",
        header = "Give files of this node to the ring.",
        description = {
            "Adds a file, or all files of a folder, to this node's store, and announces them. Any other node can"
                    + " then fetch them by digest. The files themselves stay as they are. On XFS and Btrfs the store"
                    + " shares their blocks, if it is on the same file system; otherwise it copies them.",
            "",
            "Prints the digest and the name of each file, and at the end a digest that covers all of them, with"
                    + " their names. Any client of any node can read a file, if it knows that file's digest.",
            "",
            "The command fails if a file changes, appears or vanishes while it runs. It warns of truncated safetensors"
                    + " files and missing shards, and with --name it fails for them. Executable files stay executable.",
            "",
            "A folder keeps its modification times, unless it has weights at its top and is not packed. Relative links"
                + " inside it, an environment's link to its interpreter, and links without a target stay links. Other"
                + " links inside it, and those of a hub's snapshot, become files. The command fails for any other link"
                + " that leads out of the folder, and for a file or folder that is more private than the rest. It"
                + " leaves out .git and .cache/huggingface.",
            "",
            "A tree with more than 5,000 files of up to 256 KiB is packed: those files share a few blobs, and cannot be"
                    + " fetched by their own digests. Only its own digest is printed.",
            "",
            "The files must fit into the store together, and may be 250,000 at most. Without --name, they stay"
                    + " pinned on this node until ringpull rm or unpin, and ringpull ls shows them under their path.",
            "",
            "With --name, the files become the newest version of ring://NAME. A node that has the previous version"
                    + " downloads only a delta of each changed file, if that saves at least half. Every node may move"
                    + " every name, and the latest version wins. Exit code 3 means that the name has moved, but other"
                    + " nodes may still get the previous version."
        },
        footer = {
            "  ringpull add /models/llama",
            "  ringpull pull sha256:4bc453b53cb3... --to /models/llama   (on another node)",
            "  ringpull add /checkpoints/step-200 --name policy --copies 2",
            "",
            "Keys of --json, printed at the end: root (the digest of the whole set), size_bytes, files [path, digest,"
                + " size_bytes], warnings; with --copies or --name: copies (the nodes); with --name: name, moved_bytes"
                + " (what a node with the base downloads), base (its version), and delta_bytes for each file that has"
                + " a delta"
        })
public final class AddCommand extends ControlCommand {
    private final boolean terminal;

    @Parameters(paramLabel = "FILE|DIR", description = "What to add.")
    private Path path = Path.of("");

    @Option(
            names = "--pin",
            description = "Keep the files on this node until ringpull unpin. ringpull rm then needs --force.")
    private boolean pin;

    @Option(
            names = "--no-pin",
            description = "Let the store evict the files when it needs space, even their last copy.")
    private boolean noPin;

    @Mixin
    private TreeOptions tree = new TreeOptions();

    @Mixin
    private PublishOptions publishing = new PublishOptions();

    @Mixin
    private CopiesOption copies = new CopiesOption();

    public AddCommand(boolean terminal) {
        this.terminal = terminal;
    }

    @Override
    protected void beforeConnecting() throws CommandFailed {
        if (noPin && (pin || copies.isGiven())) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--no-pin cannot be combined with --pin or --copies");
        }
        if (noPin && publishing.name().isPresent()) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "with --name, --keep 0 takes the place of --no-pin");
        }
    }

    @Override
    protected int ask(ControlClient daemon) throws CommandFailed {
        daemon.members(); // fails with advice if no daemon runs, or the caller is no administrator
        if (!Files.exists(path)) {
            throw new CommandFailed(ExitCode.NOT_FOUND, "there is no " + path);
        }
        try (AddClient port = AddClient.connect(socket())) {
            FolderFiles found = tree.list(path);
            List<String> warnings = tree.checkShards(found, publishing.name());
            publishing.prepare(daemon, found, copies, pin);
            if (publishing.name().isEmpty()) {
                port.checkSpace(found.storeBytes());
                copies.prepare(daemon, absolutePath());
                pin |= copies.isGiven();
            }
            found.notes().forEach(note -> err().println("ringpull: " + note));
            return add(daemon, port, found, warnings);
        } catch (CommandFailed e) {
            throw e;
        } catch (FileSystemException e) {
            String why = switch (e) {
                case AccessDeniedException _ -> "permission denied";
                case FileSystemLoopException _ -> "it is a link to a folder that contains it";
                case NoSuchFileException _ -> "it was removed meanwhile";
                default -> e.toString();
            };
            throw new CommandFailed(ExitCode.FAILED, e.getFile() + " cannot be read: " + why);
        } catch (IOException e) {
            throw new CommandFailed(ExitCode.FAILED, String.valueOf(e.getMessage()));
        }
    }

    private int add(ControlClient daemon, AddClient port, FolderFiles found, List<String> warnings) throws IOException {
        FileUpload.Result added =
                new FileUpload(port, json() ? Optional.empty() : Optional.of(out()), terminal).store(found);
        warnings.forEach(warning -> err().println("ringpull: warning: " + warning));
        warnings.forEach(added.json().putArray("warnings")::add);
        if (publishing.name().isPresent()) {
            return publish(daemon, added.root(), added.json(), added.summary());
        }
        name(daemon, added.root());
        copies.make(daemon, absolutePath(), added.root(), added.json());
        print(added.json(), added.summary() + copies.summary(), added.root().toString());
        return ExitCode.DONE;
    }

    private String absolutePath() {
        return path.toAbsolutePath().normalize().toString();
    }

    private void print(ObjectNode json, String summary, String name) {
        if (json()) {
            Json.print(out(), json);
        } else {
            out().println(summary + ". To fetch this on another node:");
            out().println("  ringpull pull " + name + " --to DIR");
        }
    }

    private int publish(ControlClient daemon, Digest root, ObjectNode json, String added) throws CommandFailed {
        String name = publishing.name().orElseThrow();
        PublishReply reply = publishing.publish(daemon, root);
        copies.report(reply.getHoldersList(), json);
        String summary = added + copies.summary();
        json.put("name", name).put("base", reply.getBase()).put("moved_bytes", reply.getMovedBytes());
        for (JsonNode file : json.path("files")) {
            Long deltaBytes = reply.getDeltaBytesMap().get(file.path("digest").asText());
            if (deltaBytes != null) {
                ((ObjectNode) file).put("delta_bytes", deltaBytes);
            }
        }
        if (!json()) {
            out().println(name + " is " + root);
        }
        print(
                json,
                reply.getBase().isEmpty()
                        ? summary
                        : summary + "; a node that has version " + NameArgument.brief(reply.getBase()) + " downloads "
                                + Text.bytes(reply.getMovedBytes()),
                name);
        reply.getNotesList().forEach(note -> err().println("ringpull: " + note));
        if (pin) {
            var _ = daemon.pin(PinRequest.newBuilder()
                    .setName(name)
                    .setVersion(root.toString())
                    .build());
        }
        VersionOptions.checkConfirmed(reply);
        return ExitCode.DONE;
    }

    /** Records the path as the name of the files, and pins them. Until then, the open port keeps them. */
    private void name(ControlClient daemon, Digest root) throws CommandFailed {
        NameAddedRequest added = NameAddedRequest.newBuilder()
                .setPath(absolutePath())
                .setRoot(root.toString())
                .setDefaultPin(!pin && !noPin)
                .build();
        daemon.nameAdded(added);
        try {
            if (pin) {
                var _ = daemon.pin(PinRequest.newBuilder()
                        .setName(absolutePath() + "@" + root)
                        .build());
            }
        } catch (CommandFailed e) {
            throw new CommandFailed(
                    ExitCode.FAILED, "the files were added as " + root + ", but not pinned: " + e.getMessage());
        }
    }
}
