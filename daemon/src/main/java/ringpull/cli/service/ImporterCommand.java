package ringpull.cli.service;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.api.client.Reconnection;
import ringpull.api.client.RegistryLogins;
import ringpull.cli.common.Text;
import ringpull.core.blob.Reason;
import ringpull.core.config.Config;
import ringpull.core.files.FileProblem;
import ringpull.host.setup.ImporterCache;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;
import ringpull.volume.importer.DaemonWatchdog;
import ringpull.volume.importer.EnrootCredentials;
import ringpull.volume.importer.EnrootName;
import ringpull.volume.importer.SharedFiles;
import ringpull.volume.importer.StepFile;
import ringpull.volume.pull.FirstVersions;
import ringpull.volume.squashfs.SquashfsImage;

/**
 * {@code ringpull importer}. An update does not replace the installed script that calls it, so its options and output must stay. It prints
 * {@link #ANSWERED} once {@code --when-down} no longer applies, and exits with {@link #REFUSED} if the script must not fall back.
 */
@Command(
        name = "importer",
        hidden = true,
        header = "Provide the squashfs file for one step of a Slurm job.",
        description = "Only the script that \"ringpull setup pyxis\" installs runs this command.")
public final class ImporterCommand implements Callable<Integer> {
    private static final String ANSWERED = "answered";
    private static final int REFUSED = 10;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Option(names = "--socket", required = true)
    private Path socket = Path.of("");

    @Option(names = "--credentials", required = true)
    private Path credentials = Path.of("");

    @Option(names = "--cache", required = true)
    private Path cache = Path.of("");

    @Option(names = "--limit", required = true)
    private String limit = "";

    @Option(names = "--user-limit", required = true)
    private String userLimit = "";

    /** Absent if the script could not create the folder. The policy is still checked then. */
    @Option(names = "--step")
    private Optional<Path> step = Optional.empty();

    @Parameters(paramLabel = "IMAGE")
    private String typed = "";

    private final Optional<Thread> netty;
    private final FirstVersions versions = new FirstVersions();

    /** @param netty from {@link Preload#netty} */
    public ImporterCommand(Optional<Thread> netty) {
        this.netty = netty;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        EnrootName name = EnrootName.parse(typed);
        ResolveRequest request = ResolveRequest.newBuilder()
                .setName(name.image().toString())
                .setTenantDockerConfig(login(name))
                .build();
        Preload.manifestParser();
        if (netty.isPresent()) {
            netty.get().join();
        }
        return new Reconnection(socket, this::warn).run(daemon -> importWith(daemon, name, request));
    }

    private int importWith(ControlClient daemon, EnrootName name, ResolveRequest request)
            throws IOException, InterruptedException {
        daemon.logInWith(
                new RegistryLogins(System.getenv(), why -> warn("continuing without a login: " + Text.printable(why))));
        try (DaemonWatchdog watchdog = DaemonWatchdog.start(daemon)) {
            try {
                provide(name, resolve(daemon, request, watchdog), watchdog);
            } catch (CommandFailed e) {
                throw watchdog.failure().orElse(e);
            } catch (IOException e) {
                throw new IOException(
                        FileProblem.describe(
                                watchdog.failure().isPresent()
                                        ? watchdog.failure().get()
                                        : e),
                        e);
            }
        }
        return ExitCode.DONE;
    }

    private void answered() {
        spec.commandLine().getOut().println(ANSWERED);
    }

    private void warn(String text) {
        spec.commandLine().getErr().println("ringpull: " + text);
    }

    private String login(EnrootName name) throws InterruptedException {
        try {
            return new EnrootCredentials(credentials).dockerConfig(name);
        } catch (IOException e) {
            warn("continuing without credentials: " + e.getMessage());
            return "";
        }
    }

    private SquashfsImage resolve(ControlClient daemon, ResolveRequest request, DaemonWatchdog watchdog)
            throws CommandFailed {
        try {
            SquashfsImage image = SquashfsImage.resolve(
                    daemon,
                    request.toBuilder().setName(versions.name(daemon, request)).build(),
                    versions.noting(request.getName(), _ -> watchdog.advanced()));
            answered();
            return image;
        } catch (CommandFailed e) {
            if (e.is(Reason.UNSIGNED)) {
                throw new CommandFailed(REFUSED, String.valueOf(e.getMessage()));
            }
            boolean isDown = e.exitCode() == ExitCode.NO_DAEMON || e.is(Reason.STOPPED) || daemon.hasStopped();
            if (!isDown && watchdog.failure().isEmpty()) {
                answered();
            }
            throw e;
        }
    }

    private void provide(EnrootName name, SquashfsImage image, DaemonWatchdog watchdog)
            throws IOException, InterruptedException {
        if (step.isEmpty()) {
            throw new CommandFailed(
                    ExitCode.FAILED,
                    "cannot create a folder in the cache " + cache
                            + ", in /var/tmp or in /tmp: check the disks, and run \"ringpull setup pyxis\" again");
        }
        StepFile file = new StepFile(
                new SharedFiles(
                        new ImporterCache(cache).shared(), Config.Space.parse(limit), Config.Space.parse(userLimit)),
                step.get());
        SquashfsImage.Progress progress = new SquashfsImage.Progress() {
            @Override
            public void event(ImagePullEvent event) {
                watchdog.advanced();
            }

            @Override
            public void advanced() {
                watchdog.advanced();
            }

            @Override
            public void grows(long sizeBytes, long unwrittenBytes) throws IOException {
                file.reserve(unwrittenBytes);
            }
        };
        file.provide(
                SquashfsImage.FORMAT + " " + name.image().repository() + " " + image.manifest(),
                path -> image.write(path, progress),
                watchdog::advanced);
        if (!image.note().isEmpty()) {
            warn(image.note());
        }
    }
}
