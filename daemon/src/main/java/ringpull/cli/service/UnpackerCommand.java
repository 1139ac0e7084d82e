package ringpull.cli.service;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.core.limits.IdleHeap;
import ringpull.host.setup.Setup;
import ringpull.host.setup.SnapshotSettings;
import ringpull.host.unpack.UnpackerClient;
import ringpull.host.unpack.UnpackerServer;

/** {@code ringpull unpacker}. */
@Command(
        name = "unpacker",
        header = "Run the root service that unpacks images for containerd on all cores.",
        description = {
            "Runs in the foreground as root until it receives SIGTERM. The daemon passes it the layers of an image."
                    + " A confined process extracts them, and each layer that matches its diffID becomes a snapshot"
                    + " of containerd's overlayfs snapshotter. containerd unpacks all other layers itself.",
            "",
            "The unpacker accepts requests only from the daemon's user. At startup, it removes the folders and"
                    + " leases that an earlier run left behind."
        },
        footer = {"  ringpull unpacker", "", "To run it as a service: ringpull setup containerd --unpack"})
public final class UnpackerCommand implements Callable<Integer> {
    private static final double MIN_FREE_PERCENT = 16;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Option(
            names = "--socket",
            paramLabel = "PATH",
            description = "The socket to listen on. Default: /run/ringpull-unpacker/unpacker.sock.")
    private Path socket = UnpackerClient.SOCKET;

    @Option(names = "--user", paramLabel = "NAME", description = "The daemon's user. Default: ringpull.")
    private String user = "ringpull";

    @Option(
            names = "--containerd",
            paramLabel = "SOCKET",
            description = "containerd's socket. Default: from containerd's configuration.")
    private Optional<Path> containerd = Optional.empty();

    @Option(
            names = "--containerd-config",
            paramLabel = "FILE",
            description = "The file that says whether containerd syncs its snapshots. Default:"
                    + " /etc/containerd/config.toml, or where the Kubernetes distribution of this host has it.")
    private Path containerdConfig = Setup.CONTAINERD_CONFIG;

    @Option(
            names = "--prefetch-namespace",
            paramLabel = "NAME",
            description = "The only namespace in which the daemon may keep snapshots without an image, for [prefetch]"
                    + " unpack. Default: k8s.io. An empty name allows none.")
    private String prefetchNamespace = "k8s.io";

    @Option(
            names = "--sync",
            description = "Sync the layers of containerd's own pulls, even if containerd does not. Layers that are"
                    + " unpacked in advance are always synced.")
    private boolean sync;

    @Option(
            names = "--min-free",
            paramLabel = "PERCENT",
            description = "The share of containerd's file system that must stay free. Default: 16 for images that are"
                    + " unpacked in advance, because kubelet evicts Pods below 15, and none for containerd's own"
                    + " pulls.")
    private Optional<Double> minFree = Optional.empty();

    @Override
    public Integer call() throws IOException, InterruptedException {
        double percent = minFree.orElse(MIN_FREE_PERCENT);
        if (!(percent >= 0 && percent <= 100)) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--min-free takes a number from 0 to 100");
        }
        UnpackerServer.Settings settings = new UnpackerServer.Settings(
                containerd.isPresent() ? containerd.get() : Setup.socket(),
                percent / 100,
                minFree.isPresent(),
                prefetchNamespace,
                () -> sync || SnapshotSettings.read(containerdConfig).syncs(),
                () -> SnapshotSettings.read(containerdConfig).otherSnapshotter());
        UnpackerServer server = UnpackerServer.start(socket, user, settings);
        Runtime.getRuntime().addShutdownHook(Thread.ofPlatform().name("stop").unstarted(server::close));
        spec.commandLine().getOut().println("ready: unpacker=" + socket);
        try (IdleHeap _ = IdleHeap.start()) {
            server.await();
        }
        return ExitCode.FAILED;
    }
}
