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
final class UnpackOption {
    private static final Service UNPACKER = new Service("ringpull-unpacker");

    /** The link that systemd creates for the enabled service. */
    private static final Path LINK = Path.of("/etc/systemd/system/multi-user.target.wants/ringpull-unpacker.service");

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
            SetupFinding finding = new SetupFinding(
                    "images are not unpacked: systemd does not know ringpull-unpacker.service",
                    "install Ringpull's package, or run as root: ringpull unpacker");
            return outcome(hosts, List.of(), Set.of(), List.of(), List.of(finding));
        }
        Set<Path> changed = Files.isSymbolicLink(LINK) ? Set.of() : Set.of(LINK);
        if (dryRun) {
            return outcome(hosts, List.of(LINK), changed, List.of(), List.of());
        }
        UNPACKER.enable(true);
        try (UnpackerClient unpacker = UnpackerClient.connect(UnpackerClient.SOCKET)) {
            List<SetupFinding> findings = unpacker.probe().stream()
                    .map(why -> new SetupFinding(
                            "images are not unpacked: " + why.detail(),
                            why.outcome() == Outcome.OTHER_SETUP
                                    ? "ringpull setup containerd --unpack --undo"
                                    : "start containerd, or name its socket in the unpacker's option --containerd:"
                                            + " systemctl edit ringpull-unpacker"))
                    .toList();
            return outcome(hosts, List.of(LINK), changed, List.of(), findings);
        }
    }

    /** Snapshots that were made stay with their images. */
    SetupOutcome disable(Path hosts, boolean dryRun) throws IOException, InterruptedException {
        boolean isEnabled = (Files.isSymbolicLink(LINK) || Files.exists(UnpackerClient.SOCKET)) && UNPACKER.isKnown();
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
