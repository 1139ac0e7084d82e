package ringpull.demo;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import ringpull.core.blob.ImageName;

/** {@code ringpull demo}. Exits with 0 on success, or prints the reason and exits with 1 on failure. */
@Command(
        name = "demo",
        header = "Run a short demo on this machine.",
        description =
                "Shows what Ringpull changes, on loopback. Three nodes pull an image at once from a registry whose"
                    + " link the demo limits, first without Ringpull and then with it. The demo prints the seconds of"
                    + " both runs, and how many copies left the registry. Stops everything at the end. Needs no"
                    + " configuration and installs nothing.",
        footer = {
            "  ringpull demo",
            "  ringpull demo --size 256 --json",
            "  ringpull demo --serve",
            "",
            "Keys of --json: nodes, image_bytes, origin_bytes, peer_bytes, verified, client (containerd, builtin),"
                + " seconds, without --image also direct_seconds and direct_origin_bytes for the run without Ringpull,"
                + " and origin_limit_bytes_per_second. With --serve, the line comes before the addresses."
        })
public final class DemoCommand implements Callable<Integer> {
    private static final int SIZE_MAX_MIB = 16 << 10;

    /**
     * Disk space needed, in multiples of the image size: the origin, three daemon stores, three containerd content
     * stores, three unpacked copies, and a margin. The files of the run without Ringpull are deleted before the next run.
     */
    private static final int COPIES = 12;

    @Option(names = "--json", description = "Print the result as one line of JSON at the end.")
    private boolean json;

    @Option(
            names = "--image",
            paramLabel = "REF",
            description = "Pull this image from its registry instead of a sample image from an embedded registry."
                    + " There is then no limit, and no run without Ringpull.")
    private @Nullable String image;

    @Option(
            names = "--size",
            paramLabel = "MIB",
            defaultValue = "64",
            description = "Size of the sample image in MiB. Default: ${DEFAULT-VALUE}.")
    private int sizeMib;

    @Option(names = "--keep", description = "Keep the directory with the configurations, logs and contents.")
    private boolean keep;

    @Option(
            names = "--serve",
            description = "Leave the daemons running until Ctrl-C, and print the addresses of their status pages.")
    private boolean serve;

    @Option(
            names = "--record",
            paramLabel = "FILE",
            hidden = true,
            description = "Write an AOT cache of a working daemon to this file, as ringpull train does. Pulls with the"
                    + " built-in client, without a limit and without the comparison.")
    private @Nullable Path record;

    private final Path temporary;
    private final AtomicBoolean interrupted = new AtomicBoolean();

    @CommandLine.Spec
    private CommandLine.Model.@Nullable CommandSpec spec;

    public DemoCommand() {
        this(Path.of(Optional.ofNullable(System.getenv("TMPDIR"))
                .filter(text -> !text.isEmpty())
                .orElse(System.getProperty("java.io.tmpdir"))));
    }

    /** @param temporary the directory in which the demo creates its working directory */
    DemoCommand(Path temporary) {
        this.temporary = temporary;
    }

    @Override
    public Integer call() throws InterruptedException {
        if (sizeMib < 1 || sizeMib > SIZE_MAX_MIB) {
            throw usage("--size must be from 1 to " + SIZE_MAX_MIB + " MiB, not " + sizeMib);
        }
        Optional<ImageName> name = name();
        PrintWriter out = commandLine().getOut();
        Cleanup cleanup = new Cleanup();
        Thread stopAll = Thread.ofPlatform().name("stop-demo").unstarted(() -> {
            interrupted.set(true);
            cleanup.close();
            ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly);
        });
        Runtime.getRuntime().addShutdownHook(stopAll);
        try (cleanup) {
            return demonstrate(name, cleanup, line -> {
                synchronized (out) {
                    out.println(line);
                    out.flush();
                }
            });
        } catch (IOException | IllegalStateException e) {
            if (!interrupted.get()) {
                fail(String.valueOf(e.getMessage()));
            }
            return 1;
        } finally {
            forget(stopAll);
        }
    }

    private int demonstrate(Optional<ImageName> name, Cleanup cleanup, Consumer<String> progress)
            throws IOException, InterruptedException {
        Path directory = directory();
        cleanup.add(() -> leave(directory, progress));
        long bytes = (long) sizeMib << 20;
        long usable = Files.getFileStore(directory).getUsableSpace();
        if (name.isEmpty() && usable < COPIES * bytes) {
            throw new IOException("the demonstration needs " + DemoReport.size(COPIES * bytes) + " in "
                    + directory.getParent() + ", where only " + DemoReport.size(usable)
                    + " is free: use a smaller --size, or set TMPDIR to another directory");
        }
        Optional<Path> caFile = Optional.ofNullable(record).map(_ -> directory.resolve("registry-ca.pem"));
        DemoOrigin origin = name.isPresent()
                ? DemoOrigin.real(name.get())
                : DemoOrigin.sample(directory.resolve("image"), bytes, caFile, cleanup);
        origin.counter()
                .ifPresent(registry -> progress.accept(
                        "the origin listens on " + registry.endpoint() + " and counts the bytes it sends"));
        DemoClients clients = new DemoClients(origin, record != null, progress);
        DemoRun run = new DemoRun(origin, progress);
        if (name.isEmpty() && record == null) {
            run.withoutRingpull(directory.resolve("d"), bytes, clients, cleanup);
        }
        DemoRing ring = DemoRing.start(directory, origin, clients, Optional.ofNullable(record), cleanup, progress);
        DemoReport report = run.withRingpull(ring);
        if (name.isEmpty() && record != null) {
            new Rehearsal(directory.resolve("rehearsal"), origin, ring).run();
        }
        report.table().forEach(progress);
        progress.accept("");
        report.summary().forEach(progress);
        report.problems().forEach(this::fail);
        boolean staysUp = serve && report.problems().isEmpty();
        if (!staysUp) {
            cleanup.close();
        }
        if (json) {
            progress.accept(report.json());
        }
        if (staysUp) {
            serve(ring, progress);
        }
        return report.problems().isEmpty() ? 0 : 1;
    }

    /** Waits for a signal, whose shutdown hook stops the daemons. Fails if they all end before that. */
    private static void serve(DemoRing ring, Consumer<String> progress) throws IOException {
        progress.accept("");
        ring.nodes()
                .forEach(node -> progress.accept(
                        "status page of " + node.name() + ": " + node.daemon().statusPage()));
        progress.accept("the daemons keep running; press Ctrl-C to stop them");
        ring.nodes()
                .forEach(node -> ProcessHandle.of(node.daemon().pid())
                        .ifPresent(process -> process.onExit().join()));
        throw new IOException("all daemons have ended");
    }

    private Optional<ImageName> name() {
        try {
            return Optional.ofNullable(image).map(ImageName::parse);
        } catch (IllegalArgumentException e) {
            throw usage("--image " + image + ": " + e.getMessage());
        }
    }

    private Path directory() throws IOException {
        try {
            return Files.createTempDirectory(temporary, "ringpull-demo-");
        } catch (IOException e) {
            throw new IOException("cannot create a directory in " + temporary + "; set TMPDIR to another one: " + e, e);
        }
    }

    private void leave(Path directory, Consumer<String> progress) {
        if (keep) {
            progress.accept("kept: " + directory);
            return;
        }
        try {
            Cleanup.delete(directory);
        } catch (IOException e) {
            fail("cannot remove " + directory + ": " + e.getMessage());
        }
    }

    private void fail(String reason) {
        PrintWriter err = commandLine().getErr();
        ("ringpull demo: " + reason).lines().forEach(err::println); // may include the tail of a log
        err.flush();
    }

    private CommandLine.ParameterException usage(String message) {
        return new CommandLine.ParameterException(commandLine(), message);
    }

    private CommandLine commandLine() {
        if (spec == null) {
            throw new IllegalStateException("picocli runs this command");
        }
        return spec.commandLine();
    }

    private static void forget(Thread hook) {
        try {
            Runtime.getRuntime().removeShutdownHook(hook);
        } catch (IllegalStateException e) {
            // The hook is already running and will finish the cleanup.
        }
    }
}
