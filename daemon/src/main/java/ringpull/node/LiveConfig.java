package ringpull.node;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.api.admin.StartCheck;
import ringpull.catalog.signature.Signatures;
import ringpull.core.config.Config;
import ringpull.core.config.ConfigException;
import ringpull.core.config.ConfigFile;
import ringpull.core.config.Settings;
import ringpull.core.files.FileCheck;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.v1.ReloadReply;

/**
 * The configuration in force. The keys of a {@link Part} follow the file when it is reloaded. All others keep the values with which the
 * process started. Thread-safe.
 */
final class LiveConfig {
    /** The keys that can change while the daemon runs. */
    enum Part {
        LOG("[log] level"),
        LABELS("[node] labels"),
        LIMITS(
                "[limits] upload",
                "[limits] download",
                "[limits] origin",
                "[limits] origin_streams",
                "[limits] back_off",
                "[[limits.schedule]]"),
        REGISTRIES("[[registry]]"),
        HUB("[hub] endpoints"),
        SEEDS("[ring] seeds"),
        QUOTA("[store] quota", "[store] min_free", "[store] max_blobs"),
        PREFETCH(
                "[prefetch] images",
                "[prefetch] models",
                "[[prefetch.group]]",
                "[prefetch] platforms",
                "[prefetch] nodes",
                "[prefetch] every",
                "[prefetch] hours",
                "[prefetch] rate",
                "[prefetch] unpack",
                "[prefetch] include",
                "[prefetch] exclude",
                "[prefetch] docker_config",
                "[prefetch] token_file");

        @SuppressWarnings("ImmutableEnumChecker") // Set.of is immutable
        private final Set<String> keys;

        Part(String... keys) {
            this.keys = Set.of(keys);
        }
    }

    /** A component that uses a part. It is called at every reload, because files that the keys name may have changed too. */
    interface Follower {
        /**
         * Does all that can fail, without any effect on the daemon.
         *
         * @return makes the change
         */
        Runnable prepare(Config next) throws IOException;
    }

    private record Following(Part part, Follower follower) {}

    private final Path file;
    private final boolean optional;
    private final Settings started;
    private final Map<String, String> environment;
    private final List<Following> followers = new ArrayList<>();

    /** The parts that have been reloaded. */
    private volatile Map<Part, Settings> reloaded = Map.of();

    private volatile FileCheck check = new FileCheck(this::compare);

    /** @param optional whether a missing file stands for the defaults */
    LiveConfig(Path file, boolean optional, Settings started) {
        this(file, optional, started, System.getenv());
    }

    LiveConfig(Path file, boolean optional, Settings started, Map<String, String> environment) {
        this.environment = environment;
        this.file = file;
        this.optional = optional;
        this.started = started;
    }

    Path file() {
        return file;
    }

    /** The variables that Kubernetes gives the daemon. */
    Map<String, String> environment() {
        return environment;
    }

    /** For the keys that belong to no part. */
    Config started() {
        return started.config();
    }

    /** For the keys of this part only. Does not block. */
    Config of(Part part) {
        return settings(part).config();
    }

    private Settings settings(Part part) {
        return reloaded.getOrDefault(part, started);
    }

    /** Registers a follower until {@code parts} is closed. */
    synchronized void follow(Part part, Closer parts, Follower follower) {
        Following following = new Following(part, follower);
        followers.add(following);
        AutoCloseable end = () -> forget(following);
        parts.add("reloads", end);
    }

    private synchronized void forget(Following following) {
        followers.remove(following);
    }

    /**
     * Reads the file again, applies what can be applied, and logs the result.
     *
     * @throws IOException if the file, or one that it names, cannot be used. Nothing has changed then
     */
    synchronized ReloadReply reload() throws IOException {
        // Not a constant: no logger may exist before DaemonProcess has configured the log.
        Logger log = LoggerFactory.getLogger(LiveConfig.class);
        try {
            ReloadReply reply = apply(ConfigFile.settings(file, optional));
            log.info(
                    "reloaded {}: {}",
                    file,
                    reply.getAppliedCount() == 0
                            ? "no key was applied"
                            : "applied " + String.join(", ", reply.getAppliedList()));
            reply.getWarningsList().forEach(log::warn);
            if (reply.getNeedRestartCount() > 0) {
                log.warn(
                        "these keys take effect at the next restart: {}",
                        String.join(", ", reply.getNeedRestartList()));
            }
            return reply;
        } catch (IOException | IllegalArgumentException e) {
            String why = "the configuration was not reloaded, and nothing has changed: "
                    + String.valueOf(e.getMessage()).replace("\n", "; ");
            log.error("{}", why);
            throw new IOException(why, e);
        }
    }

    private ReloadReply apply(Settings next) throws IOException {
        if (!next.config().policies().isEmpty()) {
            Signatures.check(next.config().policies());
        }
        if (!needRestart(next).isEmpty()) {
            checkRestart(next.config());
        }
        List<Part> parts = changeable(next.config());
        List<Runnable> changes = new ArrayList<>();
        for (Following following : followers) {
            if (parts.contains(following.part)) {
                changes.add(following.follower.prepare(next.config()));
            }
        }
        List<String> applied = changed(next, parts);
        List<String> warnings = removals(next, parts, applied);
        warnings.addAll(ConfigFile.warnings(file, next.config()));
        Map<Part, Settings> now = new EnumMap<>(Part.class);
        now.putAll(reloaded);
        parts.forEach(part -> now.put(part, next));
        reloaded = now;
        changes.forEach(Runnable::run);
        check = new FileCheck(this::compare);
        return ReloadReply.newBuilder()
                .setFile(file.toString())
                .addAllApplied(applied)
                .addAllNeedRestart(needRestart(next))
                .addAllWarnings(warnings)
                .addAllChangedSinceStart(started.differences(next))
                .build();
    }

    /** A reload must not advise a restart that would fail. */
    private void checkRestart(Config next) throws IOException {
        Config running = started();
        Set<Integer> ownPorts = Stream.of(
                        running.mirror().port(),
                        running.metrics().port(),
                        running.peer().controlPort(),
                        running.peer().dataPort(),
                        running.hub().networks().isEmpty() ? 0 : running.hub().port())
                .collect(Collectors.toSet());
        try {
            var _ = StartCheck.run(next, ownPorts);
        } catch (ConfigException e) {
            throw new IOException("a restart would fail: " + String.join("; ", e.problems()), e);
        }
    }

    /** Warns of settings that the file has lost, because a truncated file is valid too. */
    private List<String> removals(Settings next, List<Part> parts, List<String> applied) {
        List<String> unset = parts.stream()
                .flatMap(part ->
                        next
                                .unsetSince(
                                        settings(part),
                                        applied.stream()
                                                .filter(part.keys::contains)
                                                .toList())
                                .stream())
                .toList();
        List<String> warnings = new ArrayList<>();
        if (!unset.isEmpty()) {
            String state = next.written().isEmpty() ? " has no settings" : " no longer has some settings";
            warnings.add(file + state + ", so these keys now have their defaults: " + String.join(", ", unset)
                    + (of(Part.LIMITS).limits().limitsAnyRate()
                                    && !next.config().limits().limitsAnyRate()
                            ? ". No transfer rate is limited now"
                            : "")
                    + ". If this is not intended, restore the file and reload again");
        }
        return warnings;
    }

    /** A daemon that started without seeds and without an address listens on loopback, where no seed could reach it. */
    private List<Part> changeable(Config next) {
        boolean needsAddress = started().peer().address().isEmpty()
                && started().ring().seeds().isEmpty()
                && !next.ring().seeds().isEmpty();
        return Stream.of(Part.values())
                .filter(part -> !(part == Part.SEEDS && needsAddress))
                .toList();
    }

    private List<String> changed(Settings next, List<Part> parts) {
        return parts.stream()
                .flatMap(part -> settings(part).differences(next).stream().filter(part.keys::contains))
                .toList();
    }

    private List<String> needRestart(Settings next) {
        List<Part> parts = changeable(next.config());
        return started.differences(next).stream()
                .filter(key -> parts.stream().noneMatch(part -> part.keys.contains(key)))
                .toList();
    }

    /** Reports a file that differs from what is in force. Comments and layout do not count. */
    List<Problem> problems() {
        return check.problems();
    }

    private List<Problem> compare(Consumer<Path> input) {
        input.accept(file);
        try {
            Settings written = ConfigFile.settings(file, optional);
            List<Problem> problems = new ArrayList<>();
            List<String> waiting = changed(written, changeable(written.config()));
            if (!waiting.isEmpty()) {
                problems.add(new Problem(
                        ProblemType.CONFIG_NOT_RELOADED,
                        file + " was edited and not reloaded (" + String.join(", ", waiting)
                                + "): run ringpull reload"));
            }
            List<String> fixed = needRestart(written);
            if (!fixed.isEmpty()) {
                String first = written.config().policies().stream()
                        .flatMap(policy -> policy.patternProblems().stream())
                        .findFirst()
                        .map(problem -> problem.text() + ". Then ")
                        .orElse("");
                problems.add(new Problem(
                        ProblemType.CONFIG_NEEDS_RESTART,
                        file + " was edited in keys that need a restart (" + String.join(", ", fixed) + "): " + first
                                + "check it with ringpull daemon --check, and run systemctl restart ringpull"));
            }
            return problems;
        } catch (ConfigException e) {
            return List.of(new Problem(
                    ProblemType.CONFIG_INVALID,
                    file + " can no longer be loaded (" + e.problems().getFirst()
                            + "): correct it, or the daemon will not start again"));
        }
    }
}
