package ringpull.host.setup;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/**
 * Points Docker Engine at the mirror: for Docker Hub with {@code registry-mirrors}, and for all registries with
 * {@code hosts.toml} where the running version reads it. Docker is reloaded, never restarted.
 *
 * @param dryRun only reports the changes
 */
public record DockerSetup(DockerPaths paths, URI mirror, boolean dryRun) {
    private static final String SKIPPED = "skipped";
    private static final String RUN = "run: ringpull setup docker";

    /** @param summary what Docker now pulls through the mirror; empty if that has not changed */
    public record Outcome(ClientOutcome files, Optional<String> summary) {}

    private String url() {
        return mirror.getScheme() + "://" + mirror.getRawAuthority();
    }

    /** Writes the files and reloads Docker. Idempotent. */
    public Outcome apply(Precedence precedence) throws SetupFailed, InterruptedException {
        Setup.check(Optional.empty(), mirror);
        return run((changes, findings) -> {
            Optional<DockerEngine> engine = DockerEngine.find(paths);
            Optional<SetupFinding> obstacle = engine.isPresent()
                    ? obstacle(engine.get())
                    : Optional.of(new SetupFinding(
                            "Docker is not running, so its version and options are unknown",
                            "start Docker, then " + RUN));
            if (obstacle.isPresent()) {
                findings.add(obstacle.get());
                return Optional.empty();
            }
            DockerEngine.Info docker = engine.orElseThrow().info();
            DockerHosts hosts = new DockerHosts(paths.certs(), mirror, changes, precedence);
            List<String> others = DockerConfig.read(file()).replacing(recorded(paths), url()).mirrors().stream()
                    .skip(1)
                    .toList();
            Optional<SetupFinding> rule = hosts.obstacle(others, docker.readsHosts());
            if (rule.isPresent()) {
                findings.add(rule.get());
                remove(changes, findings);
                return Optional.empty();
            }
            DockerConfig config = addMirror(changes);
            if (!dryRun && !engine.orElseThrow().reload(config.mirrors()::equals)) {
                findings.add(notReloaded());
            }
            if (!docker.readsHosts()) {
                hosts.writeHub(others, docker.insecureHosts());
                return Optional.of(
                        "Docker " + docker.version() + " uses this node's mirror for Docker Hub; other registries"
                                + " need Docker 28 or newer with the containerd image store");
            }
            findings.addAll(
                    hosts.writeAll(dryRun ? docker : engine.orElseThrow().info(), others));
            String summary = "Docker " + docker.version() + " uses this node's mirror for all registries";
            return findings.isEmpty() ? Optional.of(summary) : Optional.empty();
        });
    }

    /** dockerd does not start if both its command line and its file name mirrors. */
    private Optional<SetupFinding> obstacle(DockerEngine engine) throws IOException {
        if (!engine.option("--registry-mirror").isEmpty()) {
            return Optional.of(new SetupFinding(
                    "dockerd has --registry-mirror on its command line, which excludes registry-mirrors in "
                            + paths.config(),
                    "move those mirrors into that file, restart Docker, then " + RUN));
        }
        return engine.option("--config-file").stream()
                .filter(file -> !Path.of(file).normalize().equals(paths.config()))
                .findFirst()
                .map(file -> new SetupFinding(
                        "dockerd reads " + file + " instead of " + paths.config(),
                        "put \"" + url() + "\" first in registry-mirrors there, reload Docker, then " + RUN
                                + " --skip"));
    }

    private SetupFinding notReloaded() {
        return new SetupFinding(
                "Docker has not loaded " + paths.config(),
                "see why in its log: journalctl -u docker; then run: systemctl reload docker");
    }

    private DockerConfig addMirror(HostsChanges changes) throws IOException {
        Path file = file();
        DockerConfig present = DockerConfig.read(file);
        String recorded = recorded(paths);
        DockerConfig wanted = present.replacing(recorded, url());
        if (wanted.equals(present)) {
            changes.inPlace(file);
            return wanted;
        }
        if (Files.exists(file) && !Files.exists(backup())) {
            changes.write(backup(), HostsDirectory.read(file).orElse(""), file);
        }
        changes.write(paths.record(), url() + "\n");
        changes.write(file, wanted.text());
        return wanted;
    }

    /** Reverts {@link #apply} and {@link #skip}. Does nothing, and does not contact Docker, if neither has run. */
    public Outcome undo() throws SetupFailed, InterruptedException {
        return run((changes, findings) -> {
            remove(changes, findings);
            return Optional.empty();
        });
    }

    private void remove(HostsChanges changes, List<SetupFinding> findings) throws IOException, InterruptedException {
        revert(changes, findings);
        if (Files.exists(paths.record())) {
            changes.remove(paths.record());
        }
    }

    /** Reverts {@link #apply}, and records that Docker is meant to bypass the mirror. */
    public Outcome skip() throws SetupFailed, InterruptedException {
        return run((changes, findings) -> {
            revert(changes, findings);
            changes.write(paths.record(), SKIPPED + "\n");
            return Optional.of("\"ringpull join\" and \"ringpull status\" now ignore Docker");
        });
    }

    private void revert(HostsChanges changes, List<SetupFinding> findings) throws IOException, InterruptedException {
        if (Files.isReadable(paths.certs())) {
            findings.addAll(new DockerHosts(paths.certs(), mirror, changes, Precedence.NONE)
                    .directory()
                    .undo(Optional.empty()));
        }
        String recorded = recorded(paths);
        if (recorded.isEmpty() || recorded.equals(SKIPPED)) {
            return;
        }
        Path file = file();
        DockerConfig without = DockerConfig.read(file).replacing(recorded, "");
        Optional<DockerEngine> engine = dryRun ? Optional.empty() : DockerEngine.find(paths);
        if (engine.isPresent()) {
            // On a reload, Docker keeps its mirrors if the key is missing, so it must first see an empty list.
            new HostsChanges(false).write(file, without.text());
            if (!engine.get().reload(mirrors -> !mirrors.contains(recorded))) {
                findings.add(notReloaded());
            }
        }
        if (!DockerConfig.read(backup()).trimmed().equals(without.trimmed())) {
            changes.write(file, without.trimmed().text()); // the operator has changed it since
        } else if (Files.exists(backup())) {
            changes.write(file, HostsDirectory.read(backup()).orElse(""));
        } else {
            changes.remove(file);
        }
        if (Files.exists(backup())) {
            changes.remove(backup());
        }
    }

    /** Follows a symbolic link, which an atomic write would replace. */
    private Path file() throws IOException {
        return Files.isSymbolicLink(paths.config()) ? paths.config().toRealPath() : paths.config();
    }

    private Path backup() {
        return paths.directory().resolve("daemon.json" + HostsChanges.KEPT);
    }

    private static String recorded(DockerPaths paths) throws IOException {
        return HostsDirectory.read(paths.record()).orElse("").strip();
    }

    /** Whether Docker is running, and the operator has not asked to skip it. */
    public static boolean isWanted(DockerPaths paths) {
        try {
            return paths.isRunning() && !recorded(paths).equals(SKIPPED);
        } catch (IOException e) {
            return false; // only root may read Docker's files
        }
    }

    /** Returns why a running Docker bypasses the mirror, each with the fix. Only reads files, and needs no root. */
    public List<Problem> bypass(Predicate<String> excluded) {
        try {
            if (!isWanted(paths)) {
                return List.of();
            }
            DockerConfig config = DockerConfig.read(paths.config());
            if (!config.mirrors().contains(url())) {
                return List.of(new Problem(
                        ProblemType.DOCKER_NOT_SET_UP,
                        "Docker is running, but is not set up to use the mirror: " + RUN
                                + ", with --skip if it should not be"));
            }
            if (HostsDirectory.read(
                            paths.certs().resolve(HostsDirectory.DEFAULT).resolve(HostsDirectory.FILE))
                    .filter(HostsToml::isOurs)
                    .isEmpty()) {
                return List.of();
            }
            return Stream.concat(
                            config.insecureRegistries().stream()
                                    .filter(name -> !name.startsWith("127.")
                                            && HostsDirectory.directoryOf(paths.certs(), name)
                                                    .isEmpty())
                                    .map(name -> new Problem(
                                            ProblemType.INSECURE_REGISTRY_IGNORED,
                                            name,
                                            "Docker ignores " + name
                                                    + " in insecure-registries, because the mirror's hosts.toml"
                                                    + " overrides it: "
                                                    + RUN)),
                            new DockerHosts(
                                            paths.certs(),
                                            mirror,
                                            new HostsChanges(true),
                                            Precedence.NONE.excluding(excluded))
                                    .directory().shadowsOfDefault().stream()
                                            .map(finding ->
                                                    finding.asProblem(finding.problem() + ": " + finding.remedy())))
                    .toList();
        } catch (IOException e) {
            return List.of(); // only root may read Docker's files
        }
    }

    private interface Work {
        Optional<String> run(HostsChanges changes, List<SetupFinding> findings)
                throws IOException, InterruptedException, SetupFailed;
    }

    private Outcome run(Work work) throws SetupFailed, InterruptedException {
        HostsChanges changes = new HostsChanges(dryRun);
        List<SetupFinding> findings = new ArrayList<>();
        try {
            Optional<String> summary = work.run(changes, findings);
            return new Outcome(changes.outcome(findings), dryRun ? Optional.empty() : summary);
        } catch (IOException e) {
            throw new SetupFailed("Docker cannot be configured", e);
        }
    }
}
