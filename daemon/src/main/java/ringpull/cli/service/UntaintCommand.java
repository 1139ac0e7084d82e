package ringpull.cli.service;

import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.core.config.Units;
import ringpull.core.limits.IdleHeap;
import ringpull.host.kubernetes.ApiServer;
import ringpull.host.kubernetes.TaintRemover;

/** {@code ringpull untaint}. */
@Command(
        name = "untaint",
        header = "Remove the startup taint of new Kubernetes nodes.",
        description = "Runs in a Pod until it receives SIGTERM. It removes one taint from each node whose Ringpull Pod"
            + " is ready, or after a timeout. Its service account must list, watch and patch nodes, create events, and"
            + " list and watch Ringpull's Pods. The Helm chart runs it if startupTaint.enabled is set.",
        footer = {
            "  ringpull untaint --key example.com/ringpull --namespace kube-system \\",
            "    --selector app.kubernetes.io/name=ringpull"
        })
public final class UntaintCommand implements Callable<Integer> {
    @Option(names = "--key", required = true, paramLabel = "KEY", description = "The key of the taint.")
    private String key = "";

    @Option(names = "--namespace", required = true, paramLabel = "NAME", description = "The namespace of the Pods.")
    private String namespace = "";

    @Option(names = "--selector", required = true, paramLabel = "LABELS", description = "The labels of the Pods.")
    private String selector = "";

    @Option(
            names = "--timeout",
            paramLabel = "TIME",
            description = "When to remove the taint although no Pod is ready, such as 90s, or never. Default: 5m.")
    private String timeout = "5m";

    @Option(
            names = "--verifier-check",
            paramLabel = "CONTAINER",
            description = "The init container that runs ringpull setup verifier-check. A node keeps the taint until the"
                    + " timeout if that reports a problem, or if its runtime is not containerd 2.1 or newer.")
    private Optional<String> verifierCheck = Optional.empty();

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (key.isBlank() || namespace.isBlank() || selector.isBlank()) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--key, --namespace and --selector must not be empty");
        }
        if (key.startsWith("node.kubernetes.io/")) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE, "Kubernetes manages the taint " + key + ": give --key a key of your own");
        }
        Optional<Duration> limit =
                Units.nanoseconds(timeout).map(nanos -> Duration.ofNanos((long) nanos.doubleValue()));
        if (limit.isEmpty() && !timeout.equals("never")) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE, "--timeout takes a number and a unit, such as 90s or 5m, or never");
        }
        try (IdleHeap _ = IdleHeap.start();
                ApiServer api = new ApiServer(System.getenv())) {
            new TaintRemover(api, new TaintRemover.Settings(key, namespace, selector, limit, verifierCheck)).run();
        }
        return ExitCode.DONE;
    }
}
