package ringpull.host.containerd;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Where containerd's files are on this host.
 *
 * @param hosts its directory of registries
 * @param directories all in which a set-up may have written: {@code config} may have named another directory at that time
 */
record Place(Distribution distribution, EffectiveConfig config, Path hosts, Set<Path> directories) {
    /**
     * Standard paths stand for those that the distribution has.
     *
     * @param root of the file system
     * @param program the installed containerd
     */
    static Place of(Path root, Path hosts, Path config, Optional<Path> program) throws IOException {
        if (!hosts.equals(Setup.HOSTS_DIRECTORY) || !config.equals(Setup.CONTAINERD_CONFIG)) {
            return new Place(Distribution.USUAL, EffectiveConfig.of(config, program), hosts, Set.of(hosts));
        }
        Distribution distribution = Distribution.find(root);
        EffectiveConfig files =
                EffectiveConfig.of(root.resolve(distribution.config()), distribution.program(root, program));
        Path usual = root.resolve(distribution.hosts());
        Path own = distribution.generated() ? usual : files.onlyDirectory().orElse(usual);
        Path standard = root.resolve(Distribution.USUAL.hosts());
        return new Place(distribution, files, own, new LinkedHashSet<>(List.of(own, usual, standard)));
    }

    HostsToml hostsToml(URI mirror) {
        return new HostsToml(mirror, isOld());
    }

    /** What a person has to write where {@code config} is not for people. */
    Optional<String> setting(URI mirror, Optional<String> registry) {
        return distribution
                .setting()
                .map(setting -> setting.apply(new Distribution.Wish(mirror, registry, hosts, isOld())));
    }

    /** Whether this is containerd 1.x. */
    private boolean isOld() {
        return config.program().filter(program -> !program.isFrom(2, 0)).isPresent();
    }
}
