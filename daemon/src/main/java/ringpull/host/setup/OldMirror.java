package ringpull.host.setup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import ringpull.core.config.RegistryHosts.Host;
import ringpull.core.text.ProblemType;

/**
 * Another peer-to-peer mirror that a {@code hosts.toml} names. The daemon never asks it: it can answer with a tag that has moved since, or
 * with a private image, and its files can outlast it.
 */
enum OldMirror {
    SPEGEL(
            "Spegel",
            "uninstall it with Helm, whose hook restores the earlier files; if it is gone already, delete its"
                    + " hosts.toml files, and move back what is in _backup"),
    DRAGONFLY("Dragonfly", "uninstall it, then delete its hosts.toml files, which it leaves behind");

    /** Where Spegel keeps the files that the hosts directory had before. */
    static final String BACKUP = "_backup";

    private static final Set<Integer> SPEGEL_PORTS = Set.of(30020, 30021);
    private static final Set<Integer> DRAGONFLY_PORTS = Set.of(4001, 65001);
    private static final Pattern LOOPBACK = Pattern.compile("localhost|127(?:\\.\\d+){3}|\\[::1]");
    private static final Pattern ADDRESS = Pattern.compile("localhost|[\\d.]+|\\[.*]");

    private final String title;
    private final String steps;

    OldMirror(String title, String steps) {
        this.title = title;
        this.steps = steps;
    }

    /**
     * Recognizes one host of a file.
     *
     * @param directory has the file
     * @param text the file without Ringpull's part
     */
    static Optional<OldMirror> of(Host host, Path directory, String text) {
        if (host.headers().keySet().stream().anyMatch("X-Dragonfly-Registry"::equalsIgnoreCase)) {
            return Optional.of(DRAGONFLY);
        }
        return host.api().filter(api -> api.getScheme().equals("http")).flatMap(api -> {
            String name = String.valueOf(api.getHost());
            if (LOOPBACK.matcher(name).matches() && DRAGONFLY_PORTS.contains(api.getPort())) {
                return Optional.of(DRAGONFLY);
            }
            boolean isSpegel = ADDRESS.matcher(name).matches()
                    && (SPEGEL_PORTS.contains(api.getPort())
                            || isFirstInSpegelsFile(api.getRawAuthority(), directory, text));
            return isSpegel ? Optional.of(SPEGEL) : Optional.empty();
        });
    }

    /** For another port than the default. The later hosts of such a file can be the site's caches. */
    private static boolean isFirstInSpegelsFile(String authority, Path directory, String text) {
        return Files.isDirectory(directory.resolveSibling(BACKUP))
                && text.contains("dial_timeout = '200ms'")
                && text.startsWith("[host.'http://" + authority + "']", text.indexOf("[host."));
    }

    /** Returns the mirror that a registry's subdirectory names. */
    static Optional<OldMirror> in(Path directory) {
        Path file = directory.resolve(HostsDirectory.FILE);
        List<Host> hosts;
        String text;
        try {
            text = HostsToml.without(HostsDirectory.read(file).orElse(""));
            hosts = HostsFile.parse(file, text);
        } catch (IOException e) {
            return Optional.empty(); // the runtime ignores an invalid file
        }
        return hosts.stream()
                .flatMap(host -> of(host, directory, text).stream())
                .findFirst();
    }

    SetupFinding finding(Path root) {
        return new SetupFinding(
                ProblemType.OLD_MIRROR,
                name().toLowerCase(Locale.ROOT),
                "the hosts.toml files in " + root + " send pulls to " + title,
                steps + " (see docs/guide/switch.md)");
    }
}
