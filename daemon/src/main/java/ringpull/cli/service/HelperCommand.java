package ringpull.cli.service;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import ringpull.api.client.ExitCode;
import ringpull.core.limits.IdleHeap;
import ringpull.host.containerd.ContainerdContent;
import ringpull.host.containerd.IngestPurge;
import ringpull.host.helper.HelperServer;

/** {@code ringpull helper}. */
@Command(
        name = "helper",
        header = "Run the root helper, which shares containerd's images and sets up NVMe-oF.",
        description = {
            "Runs in the foreground as root until it receives SIGTERM. The helper performs the privileged operations"
                + " that the daemon's user cannot. It gives the daemon read access to containerd's content store, so"
                + " that other nodes can download images from it. It discards containerd's damaged partial downloads."
                + " For NVMe over Fabrics, it exports blobs through the kernel's NVMe target, and connects to the"
                + " exports of other nodes.",
            "",
            "The helper accepts requests only from root and the daemon's user. When the daemon disconnects, the helper"
                    + " removes the exports and connections that it created. At startup, it removes any that an"
                    + " earlier run left behind."
        },
        footer = {
            "  ringpull helper",
            "  ringpull helper --sweep",
            "",
            "To run it as a service: systemctl enable --now ringpull-helper"
        })
public final class HelperCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Option(
            names = "--socket",
            paramLabel = "PATH",
            description = "The socket to listen on. Default: ${DEFAULT-VALUE}.",
            defaultValue = "/run/ringpull-helper/helper.sock")
    private Path socket = Path.of("");

    @Option(
            names = "--user",
            paramLabel = "NAME",
            description = "The daemon's user. Default: ${DEFAULT-VALUE}.",
            defaultValue = "ringpull")
    private String user = "";

    @Option(
            names = "--containerd",
            paramLabel = "SOCKET",
            description = "containerd's socket. Default: ${DEFAULT-VALUE}.",
            defaultValue = "/run/containerd/containerd.sock")
    private Path containerd = Path.of("");

    @Option(
            names = "--containerd-root",
            paramLabel = "DIRECTORY",
            description = "containerd's root directory. Default: ${DEFAULT-VALUE}.",
            defaultValue = "/var/lib/containerd")
    private Path containerdRoot = Path.of("");

    @Option(
            names = "--sweep",
            description = "Remove all of Ringpull's NVMe exports and connections from the kernel, and exit. Stop"
                    + " ringpull-helper first: a running helper cannot export blobs afterwards until it is restarted.")
    private boolean sweep;

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (sweep) {
            HelperServer.sweep();
            return ExitCode.DONE;
        }
        HelperServer server = HelperServer.start(
                socket,
                user,
                new IngestPurge(containerd, containerdRoot),
                new ContainerdContent(containerd, containerdRoot));
        Runtime.getRuntime().addShutdownHook(Thread.ofPlatform().name("stop").unstarted(server::close));
        spec.commandLine().getOut().println("ready: helper=" + socket);
        try (IdleHeap _ = IdleHeap.start()) {
            server.await();
        }
        return ExitCode.FAILED;
    }
}
