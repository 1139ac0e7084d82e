package ringpull.host.setup;

import static ringpull.host.setup.HostsDirectory.DEFAULT;
import static ringpull.host.setup.HostsDirectory.FILE;
import static ringpull.host.setup.HostsDirectory.directoryOf;
import static ringpull.host.setup.HostsDirectory.read;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.core.config.RegistryHosts.Host;
import ringpull.core.text.ProblemType;

/**
 * Computes the {@link HostsPlan} of a subdirectory. It only reads.
 *
 * @param others the other directories in {@code config_path}
 */
record HostsPlanner(Path root, List<Path> others, HostsToml hosts, SiteRules rules) {
    /** Returns the plan of the subdirectory that containerd uses for a registry, which need not exist yet. */
    HostsPlan ofRegistry(String registry) throws IOException {
        return of(directoryOf(root, registry).orElse(root.resolve(registry)), registry);
    }

    HostsPlan of(Path directory, String registry) throws IOException {
        Optional<String> present = read(directory.resolve(FILE));
        String text = present.orElse("");
        boolean isMirrored = hosts.asks(text);
        Optional<SetupFinding> brokenRule = brokenRule(directory, registry);
        HostsPlan.Action action;
        if (present.isEmpty() || HostsToml.isOurs(text)) {
            action = ownFile(directory, registry, text);
        } else if (brokenRule.isPresent() && !hosts.asks(HostsToml.without(text))) {
            action = new HostsPlan.Retract(); // unless the site itself has named the mirror
        } else if (isMirrored) {
            action = new HostsPlan.Keep();
        } else {
            action = new HostsPlan.Extend(HostsToml.without(text).equals(text));
        }
        return new HostsPlan(directory, registry, present, isMirrored, isStale(directory, text), brokenRule, action);
    }

    private HostsPlan.Action ownFile(Path directory, String registry, String text) throws IOException {
        if (!Files.notExists(directory)) {
            return new HostsPlan.Generate(CopiedHosts.source(text).filter(Files::isDirectory));
        }
        Optional<Path> source = others.stream()
                .flatMap(other -> directoryOf(other, registry).stream())
                .findFirst();
        Optional<Path> hidden = siteDefault(registry, source.isPresent());
        return hidden.isPresent() ? new HostsPlan.Refuse(hidden.get()) : new HostsPlan.Generate(source);
    }

    /** Returns the {@code _default} with the site's settings that applies to a registry without a subdirectory here. */
    private Optional<Path> siteDefault(String registry, boolean hasSource) throws IOException {
        if (hasSource ? defaultIsSites() : defaultHasSiteSettings(root)) {
            return Optional.of(root.resolve(DEFAULT));
        }
        for (Path other : others) {
            if (directoryOf(other, registry).isPresent()) {
                break;
            } else if (defaultHasSiteSettings(other)) {
                return Optional.of(other.resolve(DEFAULT));
            }
        }
        return Optional.empty();
    }

    /** Whether {@code _default} has settings that the site put there, and that were not copied from another directory. */
    boolean defaultIsSites() throws IOException {
        return defaultHasSiteSettings(root)
                && CopiedHosts.source(read(root.resolve(DEFAULT).resolve(FILE)).orElse(""))
                        .isEmpty();
    }

    private boolean defaultHasSiteSettings(Path parent) throws IOException {
        Path directory = parent.resolve(DEFAULT);
        String text = read(directory.resolve(FILE)).orElse("");
        List<Host> settings = CertsDirectories.read(directory, new ArrayList<>());
        return !settings.getLast().equals(Host.STANDARD)
                || (!isGenerated(text) && settings.size() > (hosts.hasMirror(HostsToml.without(text)) ? 2 : 1));
    }

    /** Whether Ringpull wrote a file, and took nothing in it from another directory. */
    private static boolean isGenerated(String text) {
        return HostsToml.isOurs(text) && CopiedHosts.source(text).isEmpty();
    }

    private Optional<SetupFinding> brokenRule(Path directory, String registry) throws IOException {
        String again = hosts.writer() == HostsToml.Writer.DAEMON ? "" : ", then run: " + command(registry, true);
        return rules.obstacle(directory, registry)
                .map(fix -> new SetupFinding(
                        ProblemType.SITE_RULE,
                        registry,
                        directory + " has settings that would not hold with the mirror, so these pulls bypass it",
                        fix + again));
    }

    /** A copied file lists what its source does. An invalid one has no effect, which {@link CertsDirectories} reports. */
    private static boolean isStale(Path directory, String text) {
        try {
            return isGenerated(text) && SiteFiles.listsOtherAuthorities(directory, text);
        } catch (IOException e) {
            return false;
        }
    }

    /** Returns the command that applies a registry's plan. */
    String command(String registry, boolean force) {
        return hosts.writer() == HostsToml.Writer.DOCKER
                ? "ringpull setup docker"
                : "ringpull setup containerd " + (force ? "--force " : "") + registry;
    }
}
