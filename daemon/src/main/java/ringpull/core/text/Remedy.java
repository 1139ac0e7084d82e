package ringpull.core.text;

import java.util.Map;

/** Advice that differs between a host with systemd and a Pod of the Helm chart. Its text is for where this process runs. */
public enum Remedy {
    REPAIR_CONTAINERD(
            "run \"ringpull repair containerd\" as root on this node",
            "unpack Ringpull's .tar.gz on the node, and run \"ringpull repair containerd --mirror URL\" there as root"),
    REACH_CONTAINERD(
            "--address names another socket",
            "The daemon's container has no access to containerd: omit --into, or set the chart's value"
                    + " config.prefetch.images"),
    START_HELPER(
            "start ringpull-helper.service",
            "wait for the Pod's container \"helper\". If it has none, set the chart's value"
                    + " containerd.shareImages=true"),
    START_NVMEOF(
            "start ringpull-helper.service, then restart this daemon",
            "install the package on the node in place of the chart"),
    TRUST_CA("set SSL_CERT_FILE, or add the CA to this host's trust store", "set the chart's value ca"),
    TRUST_REGISTRY_CA(
            "put the CA that signed it into certs.d/REGISTRY, or set it as ca in its [[registry]] table",
            "run helm upgrade with --set-file ca=FILE, or put the CA that signed it into certs.d/REGISTRY on the"
                    + " nodes"),
    RAISE_UNPACKER_CPU(
            "raise CPUWeight, and remove any CPUQuota, with systemctl edit ringpull-unpacker",
            "to unpack beside busy jobs, raise the chart's value containerd.resources.requests.cpu, for example to 1"),
    RAISE_CPU(
            "raise CPUWeight, and remove any CPUQuota, with systemctl edit ringpull",
            "raise the chart's value resources.requests.cpu, for example to 500m if every node has that much"
                    + " unrequested, and set no CPU limit"),
    LOG_IN(
            "run docker login or podman login as the user of this command (with sudo, as root)",
            "name a pull secret in the chart's value prefetchPullSecret.existing"),
    LOG_IN_AS_USER("log in with docker login or podman login. A Slurm job uses enroot's .credentials", LOG_IN.inPod),
    CHECK_LOGIN(
            "your login from docker login or podman login (for a Slurm job, from enroot's .credentials)",
            "the pull secret in the chart's value prefetchPullSecret.existing"),
    REMOVE_VARIABLE(
            "remove the variable with systemctl edit ringpull", "remove the variable from the chart's value env");

    private static final String INTRODUCTION = ". To fix this, ";

    private final String onHost;
    private final String inPod;

    Remedy(String onHost, String inPod) {
        this.onHost = onHost;
        this.inPod = inPod;
    }

    /** kubelet sets this variable in every container, even with {@code enableServiceLinks: false}. */
    public static boolean isPod(Map<String, String> environment) {
        return !environment.getOrDefault("KUBERNETES_SERVICE_HOST", "").isEmpty();
    }

    /** Joins the cause of a failure and its specific fix. */
    public static String after(String cause, String fix) {
        return cause + INTRODUCTION + fix;
    }

    /** Whether a message was made by {@link #after}, and so needs no general advice. Nothing else may depend on the result. */
    public static boolean isIn(String message) {
        return message.contains(INTRODUCTION);
    }

    public String text(Map<String, String> environment) {
        return isPod(environment) ? inPod : onHost;
    }

    @Override
    public String toString() {
        return text(System.getenv());
    }
}
