package ringpull.host.setup;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.tomlj.Toml;
import org.tomlj.TomlTable;
import ringpull.core.files.MountInfo;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/**
 * Finds snapshotters that download layers past the mirror. containerd still asks the mirror for manifests, so no request disproves this.
 *
 * @param root the root of the file system
 * @param input is told of each file that the result depends on
 */
record SnapshotterBypass(Path root, URI mirror, Consumer<Path> input) {
    /** A container's writable layer is in its snapshotter's directory. */
    private static final Pattern OWN_ROOT = Pattern.compile(
            "upperdir=[^,]*(?:/(soci)-snapshotter|/containerd-(stargz)-grpc|[./-](gcfs|overlaybd)[/-])");

    private static final List<String> SOCI_PARALLEL = List.of("enable", "experimental_parallel_pull_as_fallback");

    static List<Problem> ofThisHost(URI mirror, Consumer<Path> input) {
        input.accept(Setup.CONTAINERD_CONFIG);
        try {
            ContainerdConfig config = ContainerdConfig.read(Setup.CONTAINERD_CONFIG);
            Bypass.inputs(config).forEach(input);
            return new SnapshotterBypass(Path.of("/"), mirror, input).problems(config);
        } catch (IOException e) {
            return List.of(); // an imported file need not be readable here
        }
    }

    List<Problem> problems(ContainerdConfig config) {
        return findings(config).stream().map(SetupFinding::asProblem).toList();
    }

    List<SetupFinding> findings(ContainerdConfig config) {
        Set<String> names = configured(config);
        names.addAll(ofThisContainer());
        return names.stream().flatMap(name -> check(name).stream()).toList();
    }

    /** The external snapshotters that CRI or one of its runtimes uses. The stargz that is built into k3s reads {@code hosts.toml}. */
    private static Set<String> configured(ContainerdConfig config) {
        Map<List<String>, Object> settings = new HashMap<>();
        config.documents()
                .forEach(document -> document.toml()
                        .entryPathSet()
                        .forEach(entry -> settings.put(entry.getKey(), entry.getValue())));
        Set<String> names = new TreeSet<>();
        settings.forEach((key, value) -> {
            if (key.getLast().equals("snapshotter")
                    && value instanceof String name
                    && settings.containsKey(List.of("proxy_plugins", name, "address"))
                    && !config.disablesCri()) {
                names.add(name);
            }
        });
        return names;
    }

    /** On GKE and Bottlerocket, a Pod has none of containerd's files. */
    private List<String> ofThisContainer() {
        List<String> names = new ArrayList<>();
        try {
            MountInfo.read(root.resolve("proc/self/mountinfo")).stream()
                    .filter(mount -> mount.point().equals("/"))
                    .flatMap(mount -> OWN_ROOT.matcher(mount.options()).results())
                    .flatMap(match -> Stream.of(1, 2, 3).flatMap(group -> Stream.ofNullable(match.group(group))))
                    .forEach(names::add);
        } catch (IOException e) {
            // Without /proc, only containerd's files count.
        }
        return names;
    }

    private Optional<SetupFinding> check(String name) {
        return switch (name) {
            case "soci" -> check(LazySnapshotter.SOCI, sociFile());
            case "stargz" -> check(LazySnapshotter.STARGZ, root.resolve("etc/containerd-stargz-grpc/config.toml"));
            case "gcfs" ->
                finding(
                        name,
                        "(GKE's image streaming) reads the images that it streams past the mirror",
                        "to share them, switch image streaming off for this node pool");
            case "overlaybd" ->
                finding(
                        name,
                        "(on AKS, artifact streaming) reads the images that it streams past the mirror",
                        "to share them, switch streaming off for this node pool");
            default -> Optional.empty();
        };
    }

    private Path sociFile() {
        Path usual = root.resolve("etc/soci-snapshotter-grpc/config.toml");
        Path ofBottlerocket = root.resolve("etc/soci-snapshotter/config.toml");
        return Files.notExists(usual) && Files.exists(ofBottlerocket) ? ofBottlerocket : usual;
    }

    private Optional<SetupFinding> check(LazySnapshotter snapshotter, Path file) {
        input.accept(file);
        String name = snapshotter.word();
        String setup = "run ringpull setup " + name + " REGISTRY on the node";
        Optional<String> text;
        try {
            text = HostsDirectory.read(file);
        } catch (IOException e) {
            return Optional.empty(); // "ringpull status" repeats the check as root
        }
        if (text.isEmpty()) {
            return finding(
                    name,
                    "downloads layers past the mirror"
                            + (snapshotter == LazySnapshotter.SOCI
                                    ? " in its parallel mode (EKS's FastImagePull), or"
                                    : "")
                            + " unless " + file + " names the mirror, and that file is missing or not visible here",
                    setup + ", and in Kubernetes set the chart's containerd.snapshotterDir to the file's folder");
        }
        TomlTable toml = Toml.parse(text.get());
        for (String key : SOCI_PARALLEL) {
            if (toml.get("pull_modes.parallel_pull_unpack." + key) instanceof Boolean isOn && isOn) {
                return finding(
                        name,
                        "ignores mirrors in its parallel mode (EKS's FastImagePull), so layers come from the registry",
                        "set " + key + " = false in [pull_modes.parallel_pull_unpack] of " + file
                                + " and restart it, or use overlayfs");
            }
        }
        // The mirror may be meant for some registries only, and its address has several spellings.
        Pattern address = Pattern.compile(
                "(?:http://)?(?:localhost|" + Pattern.quote(mirror.getHost()) + "):" + mirror.getPort() + "(?:/.*)?");
        boolean usesMirror = toml.isTable("resolver.host")
                && SnapshotterSetup.hosts(toml).values().stream()
                        .flatMap(List::stream)
                        .anyMatch(address.asMatchPredicate());
        return usesMirror
                ? Optional.empty()
                : finding(name, "reads lazy images past the mirror, which " + file + " does not name", setup);
    }

    private static Optional<SetupFinding> finding(String name, String problem, String remedy) {
        return Optional.of(new SetupFinding(
                ProblemType.SNAPSHOTTER_BYPASS,
                name,
                "containerd's snapshotter " + name + " " + problem,
                remedy + " (see docs/reference/clients.md#snapshotters-that-bypass-the-mirror)"));
    }
}
