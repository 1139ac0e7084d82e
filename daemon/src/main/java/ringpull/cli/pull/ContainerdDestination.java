package ringpull.cli.pull;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.host.containerd.ImageImport;
import ringpull.volume.pull.PullReport;
import ringpull.volume.pull.PullTarget;

/** Imports each image into containerd after its download. */
record ContainerdDestination(ControlCommand command, boolean terminal, IntoOption into) implements Destination {
    @Override
    public void fill(ControlClient daemon, PullLoop loop, List<PullTarget> all) throws CommandFailed {
        loop.run(daemon, all, false); // earlier images need no pins
    }

    @Override
    public void receive(TargetPull pull) throws CommandFailed {
        if (!(pull.target.reference() instanceof Reference.Image)) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--into needs an image's name");
        }
        PullReport report = pull.report;
        ImageImport containerd = into.open().orElseThrow();
        Thread onInterrupt = Thread.ofPlatform().name("end-lease").unstarted(() -> end(containerd));
        Runtime.getRuntime().addShutdownHook(onInterrupt);
        try {
            var _ = pull.download();
            pull.finish(() -> report.failed() > 0
                    ? Optional.empty()
                    : Optional.of(IntoOption.unpack(
                            containerd, pull.daemon, report, write(containerd, pull.daemon, report))));
        } finally {
            // containerd has its own copy, and the next image may need the space.
            report.arrived().forEach(digest -> Digest.tryParse(digest).ifPresent(pull.daemon::unpin));
            TargetPull.forget(onInterrupt);
            end(containerd);
        }
    }

    private ImageImport.Result write(ImageImport containerd, ControlClient daemon, PullReport report)
            throws CommandFailed {
        PullView view = new PullView(command.out(), terminal, System::nanoTime);
        try {
            return containerd.run(
                    ControlClient.mirror(daemon.status()),
                    report.contents().getUsedLogin()
                            ? Optional.of(digest -> daemon.read(digest).closingData())
                            : Optional.empty(),
                    report.image(),
                    report.root(),
                    report.arrived(),
                    IntoOption.progress(command.json() ? _ -> {} : view::show));
        } catch (InterruptedException e) {
            throw new CommandFailed(ExitCode.FAILED, "interrupted: the image was not imported into containerd");
        } catch (CommandFailed e) {
            throw e;
        } catch (IOException e) {
            throw new CommandFailed(ExitCode.FAILED, String.valueOf(e.getMessage()));
        } finally {
            view.end();
        }
    }

    private void end(ImageImport containerd) {
        try {
            containerd.close();
        } catch (IOException e) {
            command.err()
                    .println("ringpull: cannot release the lease, so containerd keeps unused blobs for a day: "
                            + e.getMessage());
        }
    }
}
