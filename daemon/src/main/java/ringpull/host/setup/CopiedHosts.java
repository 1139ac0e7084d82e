package ringpull.host.setup;

import static ringpull.host.setup.HostsDirectory.FILE;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.host.setup.HostsToml.Certificates;

/**
 * A subdirectory that stands in for one in a later directory of {@code config_path}, which containerd then ignores. It has a copy of that
 * {@code hosts.toml}, and links to the other files.
 */
final class CopiedHosts {
    private static final String SOURCE = "# Its links and settings come from ";
    private static final Pattern SOURCE_LINE = Pattern.compile("(?m)^" + SOURCE + "(.+)$");

    /** The start of a path that leaves the registry's subdirectory, where no link can stand in for the file. */
    private static final Pattern PARENT = Pattern.compile("(?<=[\"'])(?:\\./)?\\.\\./");

    private CopiedHosts() {}

    /** Returns the subdirectory from which a file was copied. */
    static Optional<Path> source(String text) {
        Matcher line = SOURCE_LINE.matcher(text);
        return line.find() ? Optional.of(Path.of(line.group(1))) : Optional.empty();
    }

    /** Returns the text of the copy. It names the mirror only if the source's rules hold with it. */
    static String text(Path source, Optional<String> registry, HostsToml hosts, SiteRules rules) throws IOException {
        Certificates certificates = HostsDirectory.in(source);
        boolean keepsRules = rules.obstacleInCopy(source, registry.orElse(HostsDirectory.DEFAULT))
                .isEmpty();
        Optional<String> theirs = HostsDirectory.read(source.resolve(FILE))
                .map(own -> PARENT.matcher(own).replaceAll(Matcher.quoteReplacement(source.getParent() + "/")))
                .map(own -> hosts.asks(own) || !keepsRules
                        ? own
                        : hosts.extend(own, certificates).orElse(own));
        String text = hosts.of(registry, certificates);
        int mark = hosts.writer().mark().length();
        return text.substring(0, mark) + SOURCE + source + "\n" + theirs.orElse(text.substring(mark));
    }

    /** Returns the files of the source that the copy links to. */
    static List<Path> linked(Path source) throws IOException {
        return HostsDirectory.names(source).stream()
                .filter(name -> !name.startsWith(FILE))
                .map(source::resolve)
                .toList();
    }
}
