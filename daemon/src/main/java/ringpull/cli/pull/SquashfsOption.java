package ringpull.cli.pull;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.Text;
import ringpull.core.blob.Reference;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;
import ringpull.volume.importer.EnrootName;
import ringpull.volume.pull.PullTarget;
import ringpull.volume.squashfs.SquashfsImage;

/** The option {@code --squashfs} of {@code ringpull pull}. */
final class SquashfsOption {
    @Option(names = "--squashfs", paramLabel = "FILE", description = "Also write the image as a squashfs file.")
    private Optional<Path> file = Optional.empty();

    boolean isWanted() {
        return file.isPresent();
    }

    /** With this option, a name may also have enroot's syntax. */
    String name(String typed) throws CommandFailed {
        if (!isWanted() || !typed.contains("#") || !(Reference.parse(typed) instanceof Reference.Image)) {
            return typed;
        }
        try {
            EnrootName name = EnrootName.parse(typed.replaceFirst("^\\w+://", ""));
            if (!name.user().isEmpty()) {
                throw new CommandFailed(
                        ExitCode.WRONG_USAGE, "remove USER@ from the name, and log in with docker login");
            }
            return name.image().toString();
        } catch (IllegalArgumentException e) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, String.valueOf(e.getMessage()));
        }
    }

    void prepare(List<PullTarget> all, boolean hasOtherDestination) throws CommandFailed {
        if (isWanted() && hasOtherDestination) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "use only one of --into, --to and --squashfs");
        }
        if (isWanted() && (all.size() != 1 || !(all.getFirst().reference() instanceof Reference.Image))) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--squashfs needs the name of one image");
        }
    }

    /** @param events is called by one thread at a time */
    PullCommand.Placed write(ControlClient daemon, ResolveRequest request, Consumer<ImagePullEvent> events)
            throws CommandFailed {
        Path path = file.orElseThrow();
        SquashfsImage image = SquashfsImage.resolve(daemon, request, events);
        try {
            SquashfsImage.Written written = image.write(path, true, new SquashfsImage.Progress() {
                @Override
                public synchronized void event(ImagePullEvent event) {
                    events.accept(event);
                }
            });
            ObjectNode json = JsonNodeFactory.instance
                    .objectNode()
                    .put("file", path.toAbsolutePath().toString())
                    .put("manifest", image.manifest().toString())
                    .put("size_bytes", written.sizeBytes())
                    .put("inodes", written.inodes())
                    .put("layers", written.layers())
                    .put("layers_with_points", 0); // a released key
            return new PullCommand.Placed(
                    "squashfs", json, "wrote " + path + " (" + Text.bytes(written.sizeBytes()) + ")", "");
        } catch (InterruptedException e) {
            throw new CommandFailed(ExitCode.FAILED, "interrupted: " + path + " was not written");
        } catch (CommandFailed e) {
            throw e;
        } catch (IOException e) {
            throw new CommandFailed(ExitCode.FAILED, String.valueOf(e.getMessage()));
        }
    }
}
