package ringpull.host.setup;

import java.io.Closeable;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import ringpull.core.files.FileCheck;
import ringpull.core.files.FileProblem;
import ringpull.core.limits.Periodic;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/** Keeps a {@link HostsRegistration} or a {@link CrioRegistration} in place until it is closed: files that are deleted or replaced are written again. Thread-safe. */
public final class KeptRegistration {
    private static final Duration PERIOD = Duration.ofSeconds(3);
    static final Set<String> DISPROVED_BY_REQUEST =
            Set.of("config-path", "config-path-list", "legacy-registry-settings", "cri-disabled");

    /** The findings that {@code --force} resolves. */
    private static final Set<ProblemType> FOR_FORCE =
            Set.of(ProblemType.FOREIGN_HOSTS_FILE, ProblemType.DEFAULT_HIDDEN, ProblemType.STALE_HOSTS_FILE);

    private final FileCheck.Check begin;
    private final UnaryOperator<List<Problem>> remaining;
    private final Closeable end;
    private final FileCheck files = new FileCheck(this::register);
    private final Periodic timer = Periodic.platform("hosts-directory");

    /** @param remaining drops the problems that the runtime's requests have disproved */
    private KeptRegistration(FileCheck.Check begin, UnaryOperator<List<Problem>> remaining, Closeable end) {
        this.begin = begin;
        this.remaining = remaining;
        this.end = end;
    }

    /** @param lastRequest returns when containerd last asked the mirror */
    public static KeptRegistration start(
            HostsRegistration registration,
            URI mirror,
            Precedence precedence,
            Supplier<Optional<Instant>> lastRequest) {
        DisprovedProblems evidence = new DisprovedProblems(lastRequest, DISPROVED_BY_REQUEST);
        return new KeptRegistration(
                        input -> begin(registration, mirror, precedence, evidence, input),
                        evidence::apply,
                        () -> registration.end(mirror))
                .start();
    }

    /** @param lastRequest returns when CRI-O last asked the mirror */
    public static KeptRegistration start(
            CrioRegistration registration, URI mirror, Supplier<Optional<Instant>> lastRequest) {
        return new KeptRegistration(
                        input -> registration.begin(mirror, input),
                        problems -> registration.remaining(problems, mirror, lastRequest.get()),
                        () -> registration.end(mirror))
                .start();
    }

    private KeptRegistration start() {
        var _ = problems();
        timer.start(PERIOD, this::problems);
        return this;
    }

    /** Writes what is missing, and returns the reasons why some pulls still bypass the mirror. */
    public List<Problem> problems() {
        return remaining.apply(files.problems());
    }

    private synchronized List<Problem> register(Consumer<Path> input) {
        return timer.isStopped() ? List.of() : begin.run(input);
    }

    private static List<Problem> begin(
            HostsRegistration registration,
            URI mirror,
            Precedence precedence,
            DisprovedProblems evidence,
            Consumer<Path> input) {
        Path hosts = registration.hostsDirectory();
        try {
            Bypass.inputs(hosts).forEach(input);
            List<Problem> problems = new ArrayList<>();
            String remedy = registration.force()
                    ? "correct that file"
                    : "to add the mirror there, set containerd.force=true in the chart's values (the daemon's option"
                            + " --force)";
            EffectiveConfig config = configBeside(hosts, input);
            List<Path> others = config.hasPathList() ? config.directoriesBeside(hosts) : List.of();
            for (Path other : others) {
                Bypass.inputs(other).forEach(input);
            }
            for (SetupFinding finding :
                    registration.begin(mirror, precedence, config.files().logins(), others)) {
                problems.add(
                        FOR_FORCE.contains(finding.type())
                                ? finding.asProblem(finding.problem() + "; " + remedy)
                                : finding.asProblem());
            }
            if (hosts.equals(Setup.HOSTS_DIRECTORY)) {
                problems.addAll(ofConfig(Setup.CONTAINERD_CONFIG, hosts, input, evidence));
            }
            problems.addAll(SnapshotterBypass.ofThisHost(mirror, input));
            return problems;
        } catch (IOException e) {
            return List.of(new Problem(
                    ProblemType.HOSTS_DIRECTORY_UNWRITABLE,
                    "the mirror cannot be added to containerd's configuration (" + FileProblem.describe(e) + "): make "
                            + hosts + " writable for the daemon"));
        }
    }

    /** Every distribution has its {@code config.toml} beside the hosts directory, but a Pod may not see that. */
    private static EffectiveConfig configBeside(Path hosts, Consumer<Path> input) {
        Path file = hosts.resolveSibling("config.toml");
        input.accept(file);
        try {
            EffectiveConfig config = EffectiveConfig.of(file, Optional.empty());
            Bypass.inputs(config.files()).forEach(input);
            return config;
        } catch (IOException e) {
            return new EffectiveConfig(new ContainerdConfig(file, List.of()), Optional.empty(), Optional.empty(), "");
        }
    }

    /** A Pod has containerd's files, but not its binary. */
    static List<Problem> ofConfig(Path file, Path hosts, Consumer<Path> input, DisprovedProblems evidence) {
        input.accept(file);
        try {
            EffectiveConfig config = EffectiveConfig.of(file, Optional.empty());
            Bypass.inputs(config.files()).forEach(input);
            Stream<Problem> bypass = config.findings(hosts).stream()
                    .filter(finding -> !(finding.type() == ProblemType.CONFIG_PATH
                            && config.files().hasPathForVersion3(hosts)))
                    .map(finding -> finding.asProblem("containerd does not use the mirror: " + finding.problem()
                            + "; containerd's configuration needs config_path = \"" + hosts + "\" in "
                            + ContainerdConfig.header(config.files().plugin())
                            + ", and then a restart of containerd"));
            List<Problem> problems = Stream.concat(
                            bypass,
                            Stream.concat(config.doubtfulList(hosts).stream(), config.warnings().stream())
                                    .map(SetupFinding::asProblem))
                    .toList();
            evidence.read(config.files(), problems);
            return problems;
        } catch (IOException e) {
            return List.of(); // an imported file need not be readable here
        }
    }

    /** Restores the runtime's files. */
    public synchronized void end() throws IOException {
        timer.stop();
        end.close();
    }
}
