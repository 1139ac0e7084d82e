package ringpull.cli;

import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.v1.StatusReply;

/**
 * Translates the advice in {@code ringpull status} for a Pod of the Helm chart. The daemon writes its problems for a host with
 * systemd and an editable configuration file. A Pod has neither, and by default no root helper.
 */
final class PodAdvice {
    static final String ALONE = "if the cluster has more nodes, check their Pods: kubectl get pods --all-namespaces -o"
            + " wide -l app.kubernetes.io/name=ringpull";

    /** Separates the clauses of a problem. The separators stay at the end of each clause. */
    private static final Pattern CLAUSE_END = Pattern.compile("(?<=[:;.] )");

    /** A table of the configuration file, such as {@code [store]} or {@code [[registry]]}, or the key {@code [node] state}. */
    private static final Pattern SETTING = Pattern.compile("\\[node] state\\b|(?<![^ (])\\[\\[?([a-z]+)]");

    /** Remedies are recognized by the command or unit that they name, not by their wording. The first match applies. */
    private static final List<Remedy> REMEDIES = List.of(
            new Remedy(
                    "ringpull repair containerd",
                    "this Pod cannot repair containerd. If pulls keep failing, unpack Ringpull's .tar.gz on the node"
                            + " and run \"ringpull repair containerd --mirror URL\" there as root"),
            new Remedy(
                    "ringpull-helper.service",
                    "set the chart's value containerd.shareImages=true, which adds the root helper to the Pod."
                            + " NVMe-oF needs the package on the node"),
            new Remedy("SSL_CERT_FILE", "for a private CA, set the chart's value ca"),
            new Remedy("systemctl edit", "change the chart's values (env for variables) and run helm upgrade"),
            new Remedy("systemctl", "restart the Pods with kubectl rollout restart"),
            new Remedy("journalctl", "see this Pod's log with kubectl logs"));

    private record Remedy(String onHost, String inPod) {}

    private PodAdvice() {}

    /** The kubelet sets this variable in every container, even with {@code enableServiceLinks: false}. */
    static boolean isPod(Map<String, String> environment) {
        return !environment.getOrDefault("KUBERNETES_SERVICE_HOST", "").isEmpty();
    }

    static StatusReply apply(StatusReply status) {
        return status.toBuilder()
                .clearProblems()
                .addAllProblems(status.getProblemsList().stream()
                        .map(PodAdvice::translate)
                        .toList())
                .build();
    }

    private static String translate(String problem) {
        StringBuilder text = new StringBuilder();
        for (String clause : CLAUSE_END.splitAsStream(problem).toList()) {
            // The first clause states the cause, and always stays.
            text.append(text.isEmpty() ? clause : translateClause(clause));
        }
        List<String> values = SETTING.matcher(text)
                .results()
                .map(setting -> setting.group(1) == null ? "state" : "config." + setting.group(1))
                .distinct()
                .toList();
        return values.isEmpty()
                ? text.toString()
                : text + " (in the chart's values: " + String.join(", ", values) + "; apply changes with helm upgrade)";
    }

    private static String translateClause(String clause) {
        Matcher end = CLAUSE_END.matcher(clause);
        String separator = end.find() ? clause.substring(end.start() - 2) : "";
        return REMEDIES.stream()
                .filter(remedy -> clause.contains(remedy.onHost()))
                .findFirst()
                .map(remedy -> remedy.inPod() + separator)
                .orElse(clause);
    }
}
