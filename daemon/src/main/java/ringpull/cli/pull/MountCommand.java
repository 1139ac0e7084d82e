package ringpull.cli.pull;

import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.UserPrincipal;
import java.nio.file.attribute.UserPrincipalNotFoundException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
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
import ringpull.core.blob.Reference;
import ringpull.core.limits.Pools;
import ringpull.core.limits.Tasks;
import ringpull.host.os.ReadAhead;
import ringpull.v1.ImagePullEvent;
import ringpull.volume.mount.MountLayout;
import ringpull.volume.mount.MountSource;
import ringpull.volume.mount.MountTable;
import ringpull.volume.mount.MountType;
import ringpull.volume.mount.Mounter;
import ringpull.volume.pull.BucketLister;
import ringpull.volume.pull.PullRequests;

/** {@code ringpull mount}. */
@Command(
        name = "mount",
        header = "Show a model, an artifact or an image as a read-only folder.",
        description = {
            "Downloads what is missing, and mounts the files at DIR under their own names, when all are verified. They"
                    + " are the store's own files, so they take no more space, and all mounts share one page cache."
                    + " Images and packed layers are unpacked once for all mounts. Needs root.",
            "",
            "The source is anything that ringpull pull --to takes, with the same credentials. It is pinned until"
                    + " ringpull unmount, and the mount works while the daemon is stopped. It ends with a reboot.",
            "",
            "Content that needed credentials can be read only by the user who ran sudo, or else by root. Other content"
                    + " can be read by all, but file:///PATH only by root. --user overrides all three."
        },
        footer = {
            "  sudo ringpull mount --exclude '*.bin' hf://Qwen/Qwen3-8B /models/qwen",
            "  sudo ringpull mount --layout hub-cache hf://Qwen/Qwen3-8B /models/cache",
            "  sudo ringpull mount --early --layout hub-cache hf://Qwen/Qwen3-8B /models/cache &",
            "  sudo ringpull mount --path /models registry.example/modelcars/granite:1 /models/granite",
            "  sudo -E ringpull mount --warm --user alice s3://models/llama/ /models/llama",
            "",
            "Keys of --json: source, version, directory, files, size_bytes, user (empty: all), endpoint (for --early"
                    + " with hub-cache)"
        })
public final class MountCommand extends ControlCommand {
    private final boolean terminal;
    private final Map<String, String> environment;

    /** With {@code --early}, it lasts from one daemon to the next. */
    private @Nullable EarlyCommand running;

    @Parameters(
            index = "0",
            paramLabel = "SOURCE",
            description = "hf://org/model, an artifact or an image in a registry, s3://bucket/folder/, a URL, or what"
                    + " ringpull add has printed.")
    private String name = "";

    @Parameters(index = "1", paramLabel = "DIR", description = "An empty folder. It is created if it is missing.")
    private Path directory = Path.of("");

    @Option(
            names = "--layout",
            paramLabel = "files|hub-cache",
            description = "With hub-cache, DIR is a Hugging Face cache, and programs load the model by its name with"
                    + " HF_HUB_CACHE=DIR and HF_HUB_OFFLINE=1. Default: files.")
    private String layout = MountLayout.FILES;

    @Option(
            names = "--bind",
            description = "Make a bind mount in place of an overlay, so that GPUDirect Storage can read the files."
                    + " Containers then need :ro.")
    private boolean bind;

    @Option(
            names = "--early",
            description = "Mount before the download, so that a server can start meanwhile. The files appear together"
                    + " when all are verified. Programs wait for DIR/.ready. With hub-cache, they set HF_ENDPOINT as"
                    + " printed, and not HF_HUB_OFFLINE. The command runs until the end, and unmounts DIR if it fails."
                    + " Implies --bind.")
    private boolean early;

    @Option(names = "--user", paramLabel = "NAME|UID", description = "Let only this user and root read the files.")
    private Optional<String> user = Optional.empty();

    @Option(
            names = "--warm",
            description = "Read all files into the page cache before returning. By default, the daemon caches them in"
                    + " the background, and only if the node has memory to spare.")
    private boolean warm;

    @Option(names = "--no-warm", description = "Do not cache the files, for a loader that reads with direct I/O.")
    private boolean noWarm;

    @Mixin
    private SourceOptions sources = new SourceOptions();

    @Option(
            names = "--sha256",
            paramLabel = "HEX",
            defaultValue = "",
            description = "The SHA-256 of the file at the URL.")
    private String sha256 = "";

    @Mixin
    private PathOption files = new PathOption();

    public MountCommand(boolean terminal, Map<String, String> environment) {
        this.terminal = terminal;
        this.environment = environment;
    }

    @Override
    protected void beforeConnecting() throws CommandFailed {
        if (NameArgument.hasScheme(directory)) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE, "the second argument must be a folder: write ringpull mount SOURCE DIR");
        }
        if (warm && noWarm) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "give either --warm or --no-warm");
        }
        var _ = layout();
    }

    private MountLayout layout() throws CommandFailed {
        try {
            return MountLayout.of(layout, name);
        } catch (IllegalArgumentException e) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, String.valueOf(e.getMessage()));
        }
    }

    @Override
    protected int ask(ControlClient daemon) throws CommandFailed {
        daemon.logInWith(logins(environment));
        Mounter.checkRoot("mount");
        try (Mounter mounter = Mounter.ofCommand(daemon, socket());
                BucketLister lister = sources.lister(environment)) {
            Path point = Mounter.point(directory);
            if (running == null || !running.isFilling()) {
                checkEmpty(point);
            }
            var _ = mounter.sweep(); // the pins from before a reboot may take the space that is needed
            Mounter.Mounted mounted = mount(daemon, mounter, lister, point);
            if (warm) {
                warm(point);
            }
            print(point, mounted);
            return ExitCode.DONE;
        } catch (CommandFailed e) {
            throw e;
        } catch (IOException e) {
            throw new CommandFailed(ExitCode.FAILED, Mounter.describe(e));
        } catch (InterruptedException e) {
            throw new CommandFailed(ExitCode.FAILED, "interrupted");
        }
    }

    @Override
    protected void afterAsking() {
        Optional.ofNullable(running).ifPresent(EarlyCommand::close);
    }

    private static void checkEmpty(Path point) throws IOException {
        if (MountTable.has(point)) {
            throw new IOException(point + " is mounted already: run ringpull unmount first");
        }
        if (Files.isDirectory(point, LinkOption.NOFOLLOW_LINKS)) {
            try (Stream<Path> entries = Files.list(point)) {
                if (entries.findAny().isPresent()) {
                    throw new IOException(
                            point + " is not empty, and the mount would hide its files: choose another folder");
                }
            }
        } else if (Files.exists(point, LinkOption.NOFOLLOW_LINKS)) {
            throw new IOException(point + " is a file or a symbolic link: choose a folder");
        }
    }

    private Mounter.Mounted mount(ControlClient daemon, Mounter mounter, BucketLister lister, Path point)
            throws IOException, InterruptedException {
        Mounter.Readers readers = new Mounter.Readers(
                Optional.of(reader()),
                user.isEmpty(),
                bind || early ? MountType.LOCKED_BIND : MountType.OVERLAY_IF_POSSIBLE);
        if (early && running == null) {
            running = new EarlyCommand(this, name, point, layout(), readers);
        }
        EarlyCommand filling = running;
        MountSource source = MountSource.of(
                        filling == null ? name : filling.exactName(),
                        sha256,
                        requests(),
                        lister,
                        shares(Optional.empty()))
                .withPath(files.path());
        PullView view = new PullView(out(), terminal, System::nanoTime);
        try {
            Consumer<ImagePullEvent> events =
                    view.listener(err(), state -> !json() && state != ImagePullEvent.State.HERE);
            return filling == null
                    ? mounter.mount(source, layout(), point, readers, events)
                    : filling.fill(daemon, mounter, source, events, view);
        } catch (IOException e) {
            mounter.trySweep();
            if (e instanceof CommandFailed failed) {
                throw failed.with(source.targets()
                                .getFirst()
                                .localAdvice(
                                        failed, !source.options().getHubToken().isEmpty())
                        + NameArgument.hint(daemon, name));
            }
            throw e;
        } finally {
            view.end();
        }
    }

    /** Java parses and prints a UID as a signed number. */
    private static String signed(String user) {
        boolean isLarge = user.matches("\\d{10}")
                && Long.parseLong(user) > Integer.MAX_VALUE
                && Long.parseLong(user) < 0xffffffffL;
        return isLarge ? Integer.toString(Integer.parseUnsignedInt(user)) : user;
    }

    private static String unsigned(UserPrincipal user) {
        String text = user.getName();
        return text.matches("-\\d{1,10}") ? Integer.toUnsignedString((int) Long.parseLong(text)) : text;
    }

    private UserPrincipal reader() throws IOException {
        // Root opens the files of a shared file system, and the user who ran sudo may have no right to them.
        String wanted = user.orElse(
                Reference.parse(name) instanceof Reference.Shared ? "0" : environment.getOrDefault("SUDO_UID", "0"));
        try {
            return FileSystems.getDefault().getUserPrincipalLookupService().lookupPrincipalByName(signed(wanted));
        } catch (UserPrincipalNotFoundException e) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "there is no user " + wanted + ": give a name or a number");
        }
    }

    private static void warm(Path point) throws IOException, InterruptedException {
        try (Stream<Path> all = Files.walk(point);
                ExecutorService readers = Pools.platform("warm", ReadAhead.FILES_AT_ONCE)) {
            List<Future<Path>> reads = all.filter(path -> Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS))
                    .sorted()
                    .map(file -> readers.submit(() -> {
                        ReadAhead.read(file, () -> true);
                        return file;
                    }))
                    .toList();
            var _ = Tasks.results(reads, Tasks::asIOException);
        }
    }

    private void print(Path point, Mounter.Mounted mounted) throws IOException {
        String reader = mounted.reader().map(MountCommand::unsigned).orElse("");
        if (json()) {
            Json.print(
                    out(),
                    Json.object()
                            .put("source", name)
                            .put("version", mounted.version())
                            .put("directory", point.toString())
                            .put("files", mounted.files())
                            .put("size_bytes", mounted.sizeBytes())
                            .put("user", reader)
                            .put("endpoint", running == null ? "" : running.endpoint()));
        } else {
            out().println("mounted " + name + " at " + point + ": " + mounted.files()
                    + (mounted.files() == 1 ? " file, " : " files, ") + Text.bytes(mounted.sizeBytes())
                    + (reader.isEmpty()
                            ? ""
                            : ", readable only by " + unsigned(Files.getOwner(point)) + " (see --user)"));
            if (layout.equals(MountLayout.HUB_CACHE) && !early) {
                out().println("load it with HF_HUB_CACHE=" + point + " HF_HUB_OFFLINE=1");
            }
        }
        mounted.whyNoOverlay()
                .ifPresent(why -> err().println("ringpull: warning: give this folder to containers only with :ro, or"
                        + " they can change the store's files. It is a bind mount: " + why));
        if (!mounted.note().isEmpty()) {
            err().println("ringpull: " + mounted.note());
        }
    }

    private PullRequests requests() throws CommandFailed {
        return sources.requests(this, environment).withWillRead(!noWarm);
    }
}
