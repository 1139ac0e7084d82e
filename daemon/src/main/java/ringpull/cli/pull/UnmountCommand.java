package ringpull.cli.pull;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.cli.common.NameArgument;
import ringpull.host.os.Mounts;
import ringpull.volume.mount.MountTable;
import ringpull.volume.mount.Mounter;

/** {@code ringpull unmount}. */
@Command(
        name = "unmount",
        header = "Undo ringpull mount.",
        description = {
            "Unmounts the folder, removes it if ringpull mount has created it, and releases its pin. The files stay in"
                    + " the store until they are evicted. Needs root.",
            "",
            "It also releases the pins of all mounts that have ended otherwise, as with a reboot. If a container still"
                    + " has the folder, it keeps its files, and a later mount or unmount releases them."
        },
        footer = {"  sudo ringpull unmount /models/qwen", "", "Keys of --json: directory, released"})
public final class UnmountCommand extends ControlCommand {
    @Parameters(paramLabel = "DIR", description = "The folder that was given to ringpull mount.")
    private Path directory = Path.of("");

    private boolean wasMounted;

    /** Unmounting needs no daemon. */
    @Override
    protected void beforeConnecting() throws IOException {
        if (NameArgument.hasScheme(directory)) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE,
                    "unmount takes the folder, not the source: ringpull ls shows what is mounted");
        }
        Mounter.checkRoot("unmount");
        Path point = Mounter.point(directory);
        wasMounted = MountTable.has(point);
        if (wasMounted) {
            try {
                Mounts.unmount(point);
            } catch (IOException e) {
                throw new IOException(
                        e.getMessage() + ". fuser -vm " + point + " lists the processes that may use it", e);
            }
            if (!json()) {
                out().println("unmounted " + point);
            }
        }
    }

    @Override
    protected CommandFailed reword(CommandFailed failure) {
        return wasMounted && failure.exitCode() == ExitCode.NO_DAEMON
                ? new CommandFailed(
                        ExitCode.NO_DAEMON,
                        "the folder is unmounted, but its pin stays until the next mount or unmount; "
                                + failure.getMessage())
                : failure;
    }

    @Override
    protected int ask(ControlClient daemon) throws CommandFailed {
        try (Mounter mounter = Mounter.ofCommand(daemon, socket())) {
            Path point = Mounter.point(directory);
            Optional<Boolean> created = mounter.createdPoint(point);
            if (created.orElse(false)) {
                remove(point);
            }
            String user = mounter.sweep().get(point.toString());
            if (created.isEmpty() && !wasMounted) {
                throw new CommandFailed(
                        ExitCode.NOT_FOUND, point + " is not a mount of Ringpull: ringpull ls shows what is mounted");
            }
            if (json()) {
                Json.print(
                        out(), Json.object().put("directory", point.toString()).put("released", user == null));
            } else if (user == null && !wasMounted) {
                out().println("released the pin of " + point + ", which was no longer mounted");
            }
            if (user != null) {
                err().println("ringpull: the process " + user
                        + " still has the files mounted, probably in a container, so"
                        + " they stay pinned: run this command again when it has ended");
            }
            return user == null ? ExitCode.DONE : ExitCode.ACTION_NEEDED;
        } catch (CommandFailed e) {
            throw e;
        } catch (IOException e) {
            throw new CommandFailed(ExitCode.FAILED, Mounter.describe(e));
        }
    }

    private static void remove(Path point) {
        try {
            if (Files.isDirectory(point, LinkOption.NOFOLLOW_LINKS)) {
                Files.delete(point);
            }
        } catch (IOException e) {
            // It has been used for something else since.
        }
    }
}
