package ringpull.cli.setup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import picocli.CommandLine.Option;
import ringpull.host.setup.SetupFinding;
import ringpull.host.setup.SetupOutcome;
import ringpull.host.unpack.Outcome;
import ringpull.host.unpack.UnpackerClient;

/** The option {@code --unpack} of {@code setup containerd}, which enables or disables the unpacker's service. */
public final class UnpackOption {
    public static final SetupFinding NO_UNIT = new SetupFinding(
            "images are not unpacked: systemd does not know ringpull-unpacker.service",
            "install Ringpull's package, or run as root: ringpull unpacker");

    private static final Service UNPACKER = Service.UNPACKER;
    private static final Path LINK = UNPACKER.link();

    @Option(
            names = "--unpack",
            description = "Also start the unpacker, a root service that unpacks images on all cores, so that"
                    + " containers start sooner. With --undo: stop only the unpacker.")
    private boolean unpack;

    boolean isWanted() {
        return unpack;
    }

    SetupOutcome enable(Path hosts, boolean dryRun) throws IOException, InterruptedException {
        if (!UNPACKER.isKnown()) {
            return outcome(hosts, List.of(), Set.of(), List.of(), List.of(NO_UNIT));
        }
        Set<Path> changed = UNPACKER.isEnabled() ? Set.of() : Set.of(LINK);
        if (dryRun) {
            return outcome(hosts, List.of(LINK), changed, List.of(), List.of());
        }
        UNPACKER.enable(true);
        return outcome(hosts, List.of(LINK), changed, List.of(), probe(UnpackerClient.SOCKET));
    }

    /** Asks the running unpacker why it cannot make snapshots on this node. Returns nothing if it can. */
    public static List<SetupFinding> probe(Path socket) throws IOException {
        try (UnpackerClient unpacker = UnpackerClient.connect(socket)) {
            return unpacker.probe().stream()
                    .map(why -> new SetupFinding(
                            "images are not unpacked: " + why.detail(),
                            why.outcome() == Outcome.OTHER_SETUP
                                    ? "ringpull setup containerd --unpack --undo"
                                    : "start containerd, or name its socket in the unpacker's option --containerd:"
                                            + " systemctl edit ringpull-unpacker"))
                    .toList();
        }
    }

    /** Snapshots that were made stay with their images. */
    SetupOutcome disable(Path hosts, boolean dryRun) throws IOException, InterruptedException {
        boolean isEnabled = (UNPACKER.isEnabled() || Files.exists(UnpackerClient.SOCKET)) && UNPACKER.isKnown();
        if (isEnabled && !dryRun) {
            UNPACKER.enable(false);
        }
        return outcome(hosts, List.of(), Set.of(), isEnabled ? List.of(LINK) : List.of(), List.of());
    }

    private static SetupOutcome outcome(
            Path hosts, List<Path> written, Set<Path> changed, List<Path> removed, List<SetupFinding> findings) {
        return new SetupOutcome(written, changed, List.of(), removed, findings, List.of(), hosts, Optional.empty());
    }
}
