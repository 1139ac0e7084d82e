package ringpull.cli;

import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.service.DaemonStarter;
import ringpull.core.blob.Reference;
import ringpull.v1.ResolveRequest;
import ringpull.volume.squashfs.SquashfsImage;

/** The help for {@code ringpull train}, and the commands that it records. The launcher script does the rest. */
@Command(
        name = "train",
        header = "Make the daemon and the commands start faster.",
        description = {
            "Runs a small demo on loopback, and records the classes and code that it uses in Java AOT caches"
                    + " next to ringpull.jar. The caches roughly halve the startup time.",
            "",
            "Run this once after each update of Ringpull or Java, as the user who owns the program. It takes a minute"
                + " or more on a small machine. Outdated caches are ignored. Exits with code 1 if the caches could not"
                + " be recorded."
        },
        footer = {"  sudo ringpull train"})
final class TrainCommand implements Callable<Integer> {
    private final DaemonStarter starter;

    /** The launcher's temporary folder, with the configuration and the socket of a daemon. */
    @Option(names = "--rehearse", hidden = true)
    private Optional<Path> folder = Optional.empty();

    TrainCommand(DaemonStarter starter) {
        this.starter = starter;
    }

    @Override
    public Integer call() throws CommandFailed {
        Path work = folder.orElseThrow(() -> new CommandFailed(
                ExitCode.WRONG_USAGE,
                "this command works only through the launcher script, and takes no arguments: ringpull train"));
        Path socket = work.resolve("control.sock");
        run("status", "--socket=" + socket);
        run(
                "add",
                "--socket=" + socket,
                "--name=train",
                work.resolve("ringpull.toml").toString());
        String name = Reference.Published.of("train").text();
        run("pull", "--socket=" + socket, name);
        run("pull", "--socket=" + socket, name, "--to=" + work.resolve("copy"));
        // The rest fails without a registry, but only after it has run most of the code that starts each step of a
        // Slurm job.
        String none = work.resolve("none").toString();
        run(
                "importer",
                "--socket",
                none,
                "--credentials",
                none,
                "--cache",
                none,
                "--limit=1%",
                "--user-limit=1%",
                "image");
        try (ControlClient daemon = ControlClient.open(socket)) {
            var _ = SquashfsImage.resolve(
                    daemon, ResolveRequest.newBuilder().setName(name).build(), _ -> {});
        } catch (CommandFailed e) {
            // It is not a container image.
        }
        return ExitCode.DONE;
    }

    private void run(String... arguments) {
        var _ = CommandLineApp.run(arguments, starter);
    }
}
