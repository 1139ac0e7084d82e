package ringpull.host.setup;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.core.blob.ImageName;
import ringpull.core.config.Policy;
import ringpull.core.files.FileCheck;
import ringpull.core.files.FileProblem;
import ringpull.core.files.WholeFile;
import ringpull.core.limits.Periodic;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/**
 * Keeps the {@link ImageVerifier} installed on the node of a Pod. A Pod cannot tell its restart from its removal, so it leaves the script
 * in place. The script deletes itself when the node has had no such Pod for some time, and the chart's Service is gone. Thread-safe.
 */
public final class PodVerifier implements AutoCloseable {
    private static final Duration PERIOD = Duration.ofSeconds(5);

    /** The chart mounts the node's {@code /bin} here. */
    private static final String SHELL = "host/bin/bash";

    /** Has HOST/PORT of the Service that exists while the chart installs a verifier. */
    static final String SERVICE = "RINGPULL_VERIFIER_SERVICE";

    private static final Set<String> DISPROVED_BY_REQUEST =
            Set.of("verifier-skipped", "plugin-disabled", "max-verifiers");
    private static final String RESTART = " on the node, and restart containerd";
    private static final Problem NO_BASH = new Problem(
            ProblemType.VERIFIER_NEEDS_BASH,
            ImageVerifier.NOT_ENFORCED + " (the verifier needs /bin/bash): install bash on the node");

    private static final Pattern ADDRESS = Pattern.compile("[\\da-fA-F.:]+/\\d+");
    private static final Pattern IMAGE_PATTERN =
            Pattern.compile("([\\w.*-]+|\\[[\\w:]+])(?::(\\d{1,5}))?/([\\w.*/-]+)");

    /**
     * The chart's values.
     *
     * @param whenDown empty if the chart installs no verifier
     * @param kubelet the kubelet's root directory on the node
     * @param image the image of this Pod. Its repository is exempt, because the next version could not be pulled otherwise
     * @param exempt repositories, or images by digest, that are not refused while the daemon is down
     */
    public record Options(
            Optional<ImageVerifier.WhenDown> whenDown,
            Path kubelet,
            Optional<ImageName> image,
            List<ImageName> exempt) {}

    private final Path root;
    private final Options options;
    private final URI mirror;
    private final List<Policy> policies;
    private final Map<String, String> environment;
    private final DisprovedProblems evidence;
    private final FileCheck files = new FileCheck(this::install);
    private final Periodic timer = Periodic.platform("verifier");
    private volatile Optional<ImageVerifier> installed = Optional.empty();
    private volatile boolean failed;

    private PodVerifier(
            Path root,
            Options options,
            URI mirror,
            List<Policy> policies,
            Map<String, String> environment,
            DisprovedProblems evidence) {
        this.environment = environment;
        this.evidence = evidence;
        this.root = root;
        this.options = options;
        this.mirror = mirror;
        this.policies = policies.stream().filter(Policy::enforcesImages).toList();
    }

    /**
     * @param root the root of the file system
     * @param lastRequest returns when containerd last ran the verifier
     */
    public static PodVerifier start(
            Path root,
            Options options,
            URI mirror,
            List<Policy> policies,
            Map<String, String> environment,
            Supplier<Optional<Instant>> lastRequest) {
        PodVerifier verifier = new PodVerifier(
                root, options, mirror, policies, environment, new DisprovedProblems(lastRequest, DISPROVED_BY_REQUEST));
        if (options.whenDown.isPresent()) {
            var _ = verifier.problems();
            verifier.timer.start(PERIOD, verifier::renew);
        }
        return verifier;
    }

    /** Returns the reasons why the node's containerd would not run the verifier. It changes nothing. */
    public static List<Problem> obstacles(Path root) {
        if (!Files.isExecutable(root.resolve(SHELL))) {
            return List.of(NO_BASH);
        }
        try {
            ImageVerifier verifier = new ImageVerifier(root, config(root), URI.create("http://127.0.0.1"));
            return verifier.isWritable()
                    ? verifier.findings(RESTART).stream()
                            .map(SetupFinding::asProblem)
                            .toList()
                    : List.of(notInstalled("the Pod cannot write to containerd's bin_dir"));
        } catch (IOException e) {
            return List.of(notInstalled(FileProblem.describe(e)));
        }
    }

    private static EffectiveConfig config(Path root) throws IOException {
        return ContainerdPaths.of(root, Setup.HOSTS_DIRECTORY, Setup.CONTAINERD_CONFIG, Optional.empty())
                .config();
    }

    private static Problem notInstalled(String why) {
        return new Problem(
                ProblemType.VERIFIER_NOT_INSTALLED,
                "the image verifier cannot be installed (" + why
                        + "): set the chart's value verifier.directory to containerd's bin_dir, on a writable file"
                        + " system without noexec");
    }

    /** Writes the script if it is missing, and returns the reasons why pulls are or were not checked. */
    public List<Problem> problems() {
        if (options.whenDown.isPresent()) {
            return evidence.apply(files.problems());
        }
        return policies.isEmpty()
                ? List.of()
                : List.of(new Problem(
                        ProblemType.VERIFIER_MISSING,
                        ImageVerifier.NOT_ENFORCED + " (the chart has installed no verifier): set verifier.enabled=true"
                                + " in the chart's values. The nodes need containerd 2.1 or newer, and bash"));
    }

    private void renew() {
        if (failed) {
            // The error may pass without a change of the files, as that of a full disk does.
            var _ = install(_ -> {});
        }
        var _ = problems();
        try {
            if (installed.isPresent()) {
                markSeen(installed.get());
            }
        } catch (IOException e) {
            // The script also does this at each pull.
        }
    }

    /** Records when the Pod was last present. The time counts from the boot, so a change of the clock has no effect. */
    private synchronized void markSeen(ImageVerifier verifier) throws IOException {
        if (timer.isStopped()) {
            return;
        }
        String boot =
                Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip();
        String uptime = Files.readString(Path.of("/proc/uptime")).split("\\.", 2)[0];
        WholeFile.writeUnsynced(verifier.sideFile("seen"), boot + " " + uptime + "\n");
    }

    private synchronized List<Problem> install(Consumer<Path> input) {
        if (timer.isStopped()) {
            return List.of();
        }
        failed = false;
        input.accept(root.resolve(SHELL));
        if (!Files.isExecutable(root.resolve(SHELL))) {
            // containerd would fail every pull.
            return List.of(NO_BASH);
        }
        try {
            EffectiveConfig config = config(root);
            ImageVerifier verifier = new ImageVerifier(root, config, mirror);
            Stream.concat(Bypass.inputs(config.files()).stream(), verifier.inputs().stream())
                    .forEach(input);
            Path orphan = verifier.sideFile("orphan");
            input.accept(orphan);
            verifier.install(options.whenDown.orElseThrow(), settings(), new HostsChanges(false));
            if (installed.isEmpty()) {
                markSeen(verifier);
                Files.deleteIfExists(orphan);
                if (options.image.isPresent()) {
                    verifier.unchecked().forget(options.image.get());
                }
            }
            installed = Optional.of(verifier);

            List<Problem> problems = new ArrayList<>();
            if (Files.exists(orphan)) {
                problems.add(new Problem(
                        ProblemType.VERIFIER_KUBELET_DIRECTORY,
                        "the verifier cannot tell a restart of this Pod from its removal (it finds no Pod in "
                                + options.kubelet
                                + "): set the chart's value csi.kubeletDir to the kubelet's --root-dir"));
            }
            if (environment.containsKey(SERVICE) && service().isEmpty()) {
                problems.add(new Problem(
                        ProblemType.VERIFIER_SERVICE,
                        "the verifier cannot tell a missing Pod from an uninstallation (this Pod started before the"
                                + " chart's Service for it existed): delete the Pod"));
            }
            if (!policies.isEmpty()) {
                verifier.findings(RESTART).forEach(finding -> problems.add(finding.asProblem()));
                problems.addAll(verifier.uncheckedProblems(policies));
            }
            evidence.read(config.files(), problems);
            return problems;
        } catch (IOException e) {
            failed = true;
            return List.of(notInstalled(FileProblem.describe(e)));
        }
    }

    /** The kubelet leaves the reference to a Service unexpanded if it does not know that Service yet. */
    private String service() {
        String address = environment.getOrDefault(SERVICE, "");
        return ADDRESS.matcher(address).matches() ? address : "";
    }

    /** The script's variables for the time in which the daemon is down. */
    private String settings() {
        Stream<String> exempt = Stream.concat(
                options.image.stream().map(image -> image.repository().toString()),
                options.exempt.stream()
                        .map(image -> ImageName.isTag(image.reference())
                                ? image.repository().toString()
                                : image.toString()));
        return "kubelet=" + quote(options.kubelet.toString())
                + " service=" + quote(service())
                + " api="
                + quote(environment.getOrDefault("KUBERNETES_SERVICE_HOST", "") + "/"
                        + environment.getOrDefault("KUBERNETES_SERVICE_PORT", "443"))
                + " exempt=" + array(exempt)
                + " covered=" + array(policies.stream().map(policy -> expression(policy.images(), true)))
                + " excepted=" + array(policies.stream().map(policy -> expression(policy.except(), false)));
    }

    private static String array(Stream<String> words) {
        return words.map(PodVerifier::quote).collect(Collectors.joining(" ", "(", ")"));
    }

    private static String quote(String word) {
        return "'" + word.replace("'", "'\\''") + "'";
    }

    /**
     * Translates patterns to a POSIX regular expression for {@code host:port/path}.
     *
     * @param widely if true, it matches at least the names that the patterns cover. If false, it matches at most those that they except
     */
    private static String expression(List<String> patterns, boolean widely) {
        List<String> choices = new ArrayList<>();
        for (String pattern : patterns) {
            Matcher parts = IMAGE_PATTERN.matcher(pattern);
            if (!parts.matches()) {
                if (widely || pattern.equals("*")) {
                    choices.add(".*");
                }
            } else if (widely || !pattern.startsWith("[")) {
                String host = parts.group(1).toLowerCase(Locale.ROOT).replaceFirst("\\.+$", "");
                // An IPv6 address can be another spelling of an IPv4 address.
                String hosts = host.startsWith("[") ? "[0-9.]+" : glob(host, "[^:]*");
                String port = parts.group(2) != null
                        ? String.valueOf(Integer.parseInt(parts.group(2)))
                        : widely ? "[0-9]+" : "443";
                choices.add(
                        "(" + hosts + (widely && host.contains(".docker.") ? "|docker\\.io" : "") + "):" + port + "/"
                                + (widely && pattern.charAt(pattern.indexOf('/') - 1) == '*' ? "(.*/)?" : "")
                                + glob(parts.group(3), ".*"));
            }
        }
        return choices.isEmpty() ? "^$" : "^(" + String.join("|", choices) + ")$";
    }

    private static String glob(String pattern, String any) {
        return pattern.replace(".", "\\.").replace("*", any);
    }

    /** Leaves the script in place. */
    @Override
    public synchronized void close() {
        timer.stop();
    }
}
