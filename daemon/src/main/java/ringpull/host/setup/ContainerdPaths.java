package ringpull.host.setup;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * The locations of containerd's files on this host.
 *
 * @param hosts the hosts directory
 * @param directories every directory that an earlier setup may have written to, because {@code config} may have changed
 *     since
 */
record ContainerdPaths(Distribution distribution, EffectiveConfig config, Path hosts, Set<Path> directories) {
    /**
     * Resolves the locations. The default paths are replaced with those of the detected distribution.
     *
     * @param root the root of the file system
     * @param program the installed containerd binary
     */
    static ContainerdPaths of(Path root, Path hosts, Path config, Optional<Path> program) throws IOException {
        if (!hosts.equals(Setup.HOSTS_DIRECTORY) || !config.equals(Setup.CONTAINERD_CONFIG)) {
            return new ContainerdPaths(Distribution.USUAL, EffectiveConfig.of(config, program), hosts, Set.of(hosts));
        }
        Distribution distribution = Distribution.find(root);
        EffectiveConfig files =
                EffectiveConfig.of(root.resolve(distribution.config()), distribution.program(root, program));
        Path usual = root.resolve(distribution.hosts());
        Path own = distribution.generated() ? usual : files.onlyDirectory().orElse(usual);
        Path standard = root.resolve(Distribution.USUAL.hosts());
        return new ContainerdPaths(distribution, files, own, new LinkedHashSet<>(List.of(own, usual, standard)));
    }

    HostsToml hostsToml(URI mirror) {
        return new HostsToml(mirror, isOld());
    }

    /** Returns a hosts directory without regard to the others in {@code config_path}. */
    HostsSetup hostsSetup(Path directory, URI mirror, HostsChanges changes, Precedence precedence) {
        return new HostsSetup(directory, List.of(), hostsToml(mirror), changes, rules(precedence));
    }

    SiteRules rules(Precedence precedence) {
        return new SiteRules(precedence, config.files().logins(), false);
    }

    /** Returns the distribution's instructions, if {@code config} must not be edited directly. */
    Optional<String> setting(URI mirror, Optional<String> registry) {
        return distribution
                .setting()
                .map(setting -> setting.apply(new Distribution.SettingValues(mirror, registry, hosts, isOld())));
    }

    /** Whether this is containerd 1.x. */
    private boolean isOld() {
        return config.program().filter(program -> !program.isFrom(2, 0)).isPresent();
    }
}
