package ringpull.cli.setup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import ringpull.api.client.ExitCode;
import ringpull.core.text.Problem;
import ringpull.host.setup.PodVerifier;

/** {@code ringpull setup verifier-check}. */
@Command(
        name = "verifier-check",
        header = "Report why the node of this Pod would not run the image verifier.",
        description = "The Helm chart runs this as an init container, and ringpull untaint reads the report from the"
                + " Pod's status. The report is empty if no reason is known. The exit code is 0 whenever the report"
                + " was written, so that the Pod starts.",
        footer = "  ringpull setup verifier-check --report /dev/termination-log")
public final class VerifierCheckCommand implements Callable<Integer> {
    @Option(names = "--report", required = true, paramLabel = "FILE", description = "The file for the report.")
    private Path report = Path.of("");

    @Override
    public Integer call() throws IOException {
        Files.writeString(
                report,
                PodVerifier.obstacles(Path.of("/")).stream().map(Problem::text).collect(Collectors.joining("\n")));
        return ExitCode.DONE;
    }
}
