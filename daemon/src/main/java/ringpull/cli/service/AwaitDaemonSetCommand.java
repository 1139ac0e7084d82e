package ringpull.cli.service;

import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.core.config.Units;
import ringpull.host.kubernetes.ApiServer;
import ringpull.host.kubernetes.DaemonSets;

/** {@code ringpull await-daemonset}. */
@Command(
        name = "await-daemonset",
        header = "Wait until a DaemonSet's Pods are ready.",
        description = "Runs in a Pod whose service account may list and watch the DaemonSet. The Helm chart runs it"
                + " before an update if image.pullFirst is set.",
        footer = "  ringpull await-daemonset --namespace kube-system ringpull-pull")
public final class AwaitDaemonSetCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Parameters(paramLabel = "NAME", description = "The name of the DaemonSet.")
    private String name = "";

    @Option(names = "--namespace", required = true, paramLabel = "NAME", description = "Its namespace.")
    private String namespace = "";

    @Option(names = "--timeout", paramLabel = "TIME", description = "When to give up, such as 90s. Default: 3m.")
    private String timeout = "3m";

    @Option(names = "--ignore-timeout", description = "Print a warning at the timeout, and exit with code 0.")
    private boolean ignoreTimeout;

    @Override
    public Integer call() throws IOException, InterruptedException {
        Duration limit = Units.nanoseconds(timeout)
                .map(nanos -> Duration.ofNanos((long) nanos.doubleValue()))
                .orElseThrow(() -> new CommandFailed(
                        ExitCode.WRONG_USAGE, "--timeout takes a number and a unit, such as 90s or 5m"));
        try (ApiServer api = new ApiServer(System.getenv())) {
            Optional<String> missing = DaemonSets.await(api, namespace, name, limit);
            missing.ifPresent(why -> spec.commandLine()
                    .getErr()
                    .println("ringpull: the DaemonSet " + name + " is not ready after " + timeout + ": " + why));
            return missing.isEmpty() || ignoreTimeout ? ExitCode.DONE : ExitCode.FAILED;
        }
    }
}
