package ringpull.cli.pull;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.function.Consumer;
import ringpull.api.client.ControlClient;
import ringpull.cli.common.ControlCommand;
import ringpull.core.limits.Timeouts;
import ringpull.v1.ImagePullEvent;
import ringpull.volume.mount.EarlyMount;
import ringpull.volume.mount.MountLayout;
import ringpull.volume.mount.MountProgress;
import ringpull.volume.mount.MountSource;
import ringpull.volume.mount.Mounter;
import ringpull.volume.pull.ExactName;

/** The part of {@code mount --early} that lasts across restarts of the daemon. A failure or a signal leaves nothing mounted. */
final class EarlyCommand implements AutoCloseable {
    private final ControlCommand command;
    private final String name;
    private final Path point;
    private final boolean createsPoint;
    private final boolean hasEndpoint;
    private final MountProgress progress = new MountProgress(Timeouts.STANDARD);
    private final EarlyMount mount;
    private final Thread onSignal;
    private String endpoint = "";

    EarlyCommand(ControlCommand command, String name, Path point, MountLayout layout, Mounter.Readers readers) {
        this.command = command;
        this.name = name;
        this.point = point;
        this.createsPoint = !Files.exists(point, LinkOption.NOFOLLOW_LINKS);
        this.hasEndpoint = !layout.equals(MountLayout.AT_TOP);
        this.mount = new EarlyMount(command.socket(), point, layout, readers, () -> progress);
        this.onSignal = Thread.ofPlatform().name("unmount").unstarted(this::abandon);
        Runtime.getRuntime().addShutdownHook(onSignal);
    }

    boolean isFilling() {
        return mount.isFilling();
    }

    /** The source, at the mounted version if there is one. */
    String exactName() {
        return mount.version().map(version -> ExactName.of(name, version)).orElse(name);
    }

    /** The value for HF_ENDPOINT; empty unless a hub cache is mounted. */
    String endpoint() {
        return endpoint;
    }

    Mounter.Mounted fill(
            ControlClient daemon, Mounter mounter, MountSource source, Consumer<ImagePullEvent> events, PullView view)
            throws IOException, InterruptedException {
        progress.listed(source.listedBytes());
        return mount.fill(mounter, source, events.andThen(progress), new EarlyMount.Steps() {
            @Override
            public void mounted(String endpointPath) throws IOException {
                endpoint = hasEndpoint ? ControlClient.mirror(daemon.status()) + endpointPath : "";
                PrintWriter out = command.json() ? command.err() : command.out();
                view.redraw(() -> {
                    out.println(point + " is mounted, and the weights appear when all are verified");
                    out.println(
                            hasEndpoint
                                    ? "load it with HF_HUB_CACHE=" + point + " HF_ENDPOINT=" + endpoint
                                    : "wait for the file " + point.resolve(EarlyMount.READY));
                    out.flush();
                });
            }
        });
    }

    private void abandon() {
        boolean wasFilling = mount.isFilling();
        mount.abandon();
        if (wasFilling) {
            command.err().println("ringpull: " + point + " is no longer mounted, because its download has not ended");
            command.err().flush();
        }
        try {
            if (wasFilling && createsPoint) {
                Files.deleteIfExists(point);
            }
        } catch (IOException e) {
            // It has been used for something else since.
        }
    }

    @Override
    public void close() {
        boolean hasFailed = mount.isFilling();
        abandon();
        mount.close();
        try {
            Runtime.getRuntime().removeShutdownHook(onSignal);
        } catch (IllegalStateException e) {
            // A signal is ending the process.
        }
        if (hasFailed) {
            try (ControlClient daemon = ControlClient.open(command.socket());
                    Mounter mounter = Mounter.ofCommand(daemon, command.socket())) {
                mounter.trySweep();
            } catch (IOException e) {
                // The next mount or unmount removes the folder.
            }
        }
    }
}
