package ringpull.cli.setup;

import java.util.Locale;
import java.util.Optional;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.host.setup.ImageVerifier;

/** The options of {@code setup containerd} for the image verifier. */
final class VerifierOptions {
    @Option(
            names = "--verify",
            description = "Also install an image verifier, with which containerd 2.1 or newer refuses images that a"
                    + " [[policy]] table refuses. With --undo: remove only the verifier.")
    private boolean verify;

    @Option(
            names = "--when-down",
            paramLabel = "allow|refuse",
            description =
                    "With --verify: what happens to all pulls while the daemon does not answer. With refuse, a broken"
                            + " Ringpull breaks pulls. Default: the previous choice, or allow.")
    private Optional<String> whenDown = Optional.empty();

    @Option(
            names = "--clear-unchecked",
            description = "Only list the pulls whose signatures were not checked, and clear that problem in ringpull"
                    + " status. With --dry-run: list them and keep the problem.")
    private boolean clearUnchecked;

    /** @param undo whether {@code --undo} is given */
    boolean clearsUnchecked(boolean undo) throws CommandFailed {
        if (clearUnchecked && (verify || undo)) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE, "--clear-unchecked cannot be combined with --verify or --undo");
        }
        return clearUnchecked;
    }

    boolean isWanted() {
        return verify;
    }

    Optional<ImageVerifier.WhenDown> whenDown() throws CommandFailed {
        if (whenDown.isPresent() && (!verify || !whenDown.get().matches("allow|refuse"))) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--when-down needs --verify, and is allow or refuse");
        }
        return whenDown.map(word -> ImageVerifier.WhenDown.valueOf(word.toUpperCase(Locale.ROOT)));
    }
}
