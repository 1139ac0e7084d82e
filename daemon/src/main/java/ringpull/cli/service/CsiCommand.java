package ringpull.cli.service;

import java.io.IOException;
import java.math.BigDecimal;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.core.config.Units;
import ringpull.core.limits.IdleHeap;
import ringpull.origin.bucket.TokenServers;
import ringpull.volume.csi.AllowList;
import ringpull.volume.csi.CsiServer;
import ringpull.volume.csi.CsiVolumes;
import ringpull.volume.csi.NamespaceLimits;
import ringpull.volume.csi.PublishList;
import ringpull.volume.mount.Mounter;

/** {@code ringpull csi}. */
@Command(
        name = "csi",
        header = "Run the CSI driver, which mounts models into Pods.",
        description = {
            "Runs in the foreground as root until it receives SIGTERM. It registers with kubelet as the driver"
                + " ringpull for inline volumes and as ringpull-pv for PersistentVolumes, and mounts them as ringpull"
                + " mount does. Mounts stay when it stops. The Helm chart runs it if csi.enabled is set.",
            "",
            "A volume may name any model of the hub and any artifact in a registry, and uses only its own secret or"
                    + " identity. Other sources need --allow."
        },
        footer = "  ringpull csi --node node-1 --allow 'team-a=s3://models/*'")
public final class CsiCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Option(
            names = "--socket",
            paramLabel = "PATH",
            defaultValue = "${env:RINGPULL_SOCKET:-/run/ringpull/control.sock}",
            description = "The daemon's control socket. Default: the value of RINGPULL_SOCKET, or else"
                    + " /run/ringpull/control.sock.")
    private Path socket = ControlCommand.STANDARD_SOCKET;

    @Option(
            names = "--state",
            paramLabel = "DIR",
            defaultValue = "/var/lib/ringpull",
            description = "The daemon's state directory. Default: ${DEFAULT-VALUE}.")
    private Path state = Path.of("");

    @Option(
            names = "--kubelet-dir",
            paramLabel = "DIR",
            defaultValue = "/var/lib/kubelet",
            description = "kubelet's root directory, at the same path as on the host. Default: ${DEFAULT-VALUE}.")
    private Path kubelet = Path.of("");

    @Option(
            names = "--requests-dir",
            paramLabel = "DIR",
            defaultValue = "/run/ringpull-csi",
            description = "A folder in memory that outlasts the driver. It has the secrets of early volumes until they"
                    + " are complete. The daemon must see the mounts in its folder sockets. Default: ${DEFAULT-VALUE}.")
    private Path requests = Path.of("");

    @Option(
            names = "--node",
            paramLabel = "NAME",
            defaultValue = "${env:RINGPULL_NODE:-}",
            description = "This node's name in Kubernetes. Default: the value of RINGPULL_NODE.")
    private String node = "";

    @Option(
            names = "--allow",
            paramLabel = "NAMESPACE=PATTERN",
            description = "Let Pods in a namespace, or in all with *, name a digest, a ring:// name, a URL, a bucket"
                    + " or an S3 endpoint. The pattern is the whole text, or its beginning followed by *. May be"
                    + " repeated.")
    private List<String> allowed = new ArrayList<>();

    @Option(
            names = "--limit",
            paramLabel = "NAMESPACE=SIZE",
            description =
                    "Limit the space that the volumes of a namespace take on this node. With *, this is the limit of"
                            + " each namespace that has none of its own. May be repeated.")
    private List<String> limited = new ArrayList<>();

    @Option(
            names = "--publish",
            paramLabel = "NAMESPACE=PATTERN",
            description = "Let Pods in a namespace publish, list and remove these ring:// names, through a volume with"
                    + " the attribute publish. The pattern is a name, or its beginning followed by *. May be repeated.")
    private List<String> published = new ArrayList<>();

    @Option(
            names = "--publish-limit",
            paramLabel = "NAMESPACE.KEY=VALUE",
            description =
                    "Limit what a namespace publishes, or with * each namespace. The keys are size, for all of its"
                            + " kept versions (default: half of a node's store), names (100), copies (3) and keep (10)."
                            + " May be repeated.")
    private List<String> publishLimits = new ArrayList<>();

    @Option(
            names = "--aws-region",
            paramLabel = "REGION",
            description = "The cluster's region, for STS and as the default of volumes. Default: us-east-1.")
    private String awsRegion = "";

    @Option(
            names = {"--gke-cluster", "--google-provider"},
            paramLabel = "NAME",
            description =
                    "For identities at Google: the GKE cluster, as projects/PROJECT/locations/LOCATION/clusters/NAME."
                        + " For any other cluster, the full name of its workload identity provider, which begins with"
                        + " projects/NUMBER.")
    private String googleIssuer = "";

    @Option(names = "--azure-tenant", paramLabel = "ID", description = "The tenant, for identities in Azure.")
    private String azureTenant = "";

    @Option(
            names = "--token-server",
            paramLabel = "KIND=URL",
            description =
                    "Exchange the tokens of Pods at another address. KIND is aws, eks, google, google-iam or azure."
                            + " May be repeated.")
    private Map<String, String> tokenServers = new HashMap<>();

    @Option(names = "--probe", description = "Only check that a running driver answers. Exits with code 1 if not.")
    private boolean probe;

    private NamespaceLimits limits() throws CommandFailed {
        Map<String, Long> limitBytes = new HashMap<>();
        for (String text : limited) {
            String[] parts = text.split("=", 2);
            Optional<BigDecimal> bytes =
                    text.matches("(?:\\*|[a-z0-9-]{1,63})=.+") ? Units.bytes(parts[1]) : Optional.empty();
            if (bytes.isEmpty()) {
                throw new CommandFailed(
                        ExitCode.WRONG_USAGE, "--limit takes NAMESPACE=SIZE, such as team-a=200GiB, not " + text);
            }
            limitBytes.put(
                    parts[0],
                    bytes.get().min(BigDecimal.valueOf(Long.MAX_VALUE)).longValue());
        }
        return new NamespaceLimits(limitBytes);
    }

    private final String version;

    public CsiCommand(String version) {
        this.version = version;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (probe) {
            CsiServer.probe(kubelet);
            return ExitCode.DONE;
        }
        AllowList allowList;
        PublishList publishList;
        TokenServers servers;
        NamespaceLimits limits = limits();
        try {
            allowList = AllowList.parse(allowed);
            publishList = PublishList.parse(published, publishLimits);
            servers = new TokenServers(awsRegion, googleIssuer, azureTenant, tokenServers);
        } catch (IllegalArgumentException e) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, String.valueOf(e.getMessage()));
        }
        if (node.isBlank()) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "give this node's name with --node or RINGPULL_NODE");
        }
        Mounter.checkRoot("csi");
        CsiServer.Settings settings =
                new CsiServer.Settings(kubelet.toAbsolutePath().normalize(), requests, node, version);
        try (IdleHeap _ = IdleHeap.start();
                CsiServer server = CsiServer.start(
                        settings,
                        new CsiVolumes(socket, state, allowList, publishList, limits, servers, System.getenv()))) {
            Runtime.getRuntime()
                    .addShutdownHook(Thread.ofPlatform().name("stop").unstarted(server::close));
            spec.commandLine().getOut().println("ready: csi=" + server.socket());
            throw new CommandFailed(ExitCode.FAILED, "kubelet has rejected the driver: " + server.awaitRejection());
        }
    }
}
