package ringpull.host.containerd;

import java.net.URI;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.tomlj.Toml;
import org.tomlj.TomlArray;
import org.tomlj.TomlParseResult;
import org.tomlj.TomlPosition;

/**
 * Writes and reads {@code hosts.toml}. It writes only words that every containerd from 1.6 on knows: for an unknown one
 * containerd ignores the whole file, without a message.
 *
 * @param mirror where requests are to go first
 * @param old for containerd 1.x, whose parser takes no bracket in a table's name, and so no IPv6 address; that of 2.x sees
 *     only tables with a header of their own
 * @param writer who says in the files how to be rid of them
 */
record HostsToml(URI mirror, boolean old, Writer writer) {
    private static final String OF_DAEMON = """
        # Written by "ringpull daemon --hosts-dir", in Kubernetes the Pod of Ringpull's DaemonSet on this node. It deletes
        # this file when it ends, and writes it again when it starts: to be rid of it, uninstall the Helm release. If no
        # such Pod is left, delete this file; containerd then asks the registries alone, without a restart.
        """;

    private static final String ADDED_BY_DAEMON = """
        # Added by "ringpull daemon --hosts-dir", in Kubernetes the Pod of Ringpull's DaemonSet on this node, which removes
        # it when it ends. If no such Pod is left, delete what stands from here to the end mark:
        """;

    private static final String END = "# End of what ringpull added.\n";
    private static final Pattern ADDED = Pattern.compile(Arrays.stream(Writer.values())
                    .map(writer -> Pattern.quote(writer.begin))
                    .collect(Collectors.joining("|", "(?:", ")"))
            + "(?s:.*?)" + Pattern.quote(END) + "\n?");

    private static final Pattern LINE = Pattern.compile("[^\\n]*\\n|[^\\n]+$");

    /** Which command writes. Each knows the files of all. */
    enum Writer {
        SETUP(
                "# Written by \"ringpull setup containerd\", which replaces it; delete this file to undo that.\n",
                "# Added by \"ringpull setup containerd\", whose --undo removes it:\n"),
        DAEMON(OF_DAEMON, ADDED_BY_DAEMON);

        private final String mark;
        private final String begin;

        Writer(String mark, String begin) {
            this.mark = mark;
            this.begin = begin;
        }
    }

    HostsToml(URI mirror, boolean old) {
        this(mirror, old, Writer.SETUP);
    }

    /** File names in the same directory; each client's with the file that has its key. */
    record Certificates(List<String> authorities, List<List<String>> clients) {}

    /**
     * A file of ours.
     *
     * @param registry empty: for all registries
     * @param certificates once there is a {@code hosts.toml}, containerd looks at none that it does not name
     */
    String of(Optional<String> registry, Certificates certificates) {
        StringBuilder text = new StringBuilder(writer.mark);
        registry.flatMap(HostsToml::server)
                .ifPresent(server -> text.append("server = \"").append(server).append("\"\n"));
        if (!certificates.authorities.isEmpty()) {
            text.append("ca = ").append(quoted(certificates.authorities)).append('\n');
        }
        if (!certificates.clients.isEmpty()) {
            text.append("client = [")
                    .append(certificates.clients.stream().map(HostsToml::quoted).collect(Collectors.joining(", ")))
                    .append("]\n");
        }
        return text.append('\n').append(stanza()).toString();
    }

    /** The table that sends requests to the mirror first. */
    String stanza() {
        String words = "capabilities = [\"pull\", \"resolve\"]";
        return old && key().contains("[")
                ? "[host]\n  \"" + key() + "\" = { " + words + " }\n"
                : "[host.\"" + key() + "\"]\n  " + words + "\n";
    }

    static boolean isOurs(String text) {
        return Arrays.stream(Writer.values()).anyMatch(writer -> text.startsWith(writer.mark));
    }

    /** Another's file with the mirror in front of its hosts, and all else as it was; empty: it cannot be put there. */
    Optional<String> extend(String text) {
        String rest = without(text);
        String added = writer.begin + stanza() + END + "\n";
        int at = firstTable(rest);
        String head = rest.substring(0, at);
        String extended = (head.isEmpty() || head.endsWith("\n") ? head : head + "\n") + added + rest.substring(at);
        return asks(extended) ? Optional.of(extended) : Optional.empty();
    }

    /** Another's file as it was before {@link #extend}. */
    static String without(String text) {
        return ADDED.matcher(text).replaceAll("");
    }

    /** Somebody may have put the table into a file of their own; K3s writes the path that is meant anyway. */
    boolean asks(String file) {
        String text = file.replace(key() + "/v2\"", key() + "\"");
        TomlParseResult toml = Toml.parse(text);
        if (toml.hasErrors() || !toml.isTable(List.of("host", key()))) {
            return false;
        }
        boolean header = text.contains("[host.\"" + key() + "\"]") || text.contains("[host.'" + key() + "']");
        if (key().contains("[") && header == old) {
            return false;
        }
        List<String> path = List.of("host", key(), "capabilities");
        TomlArray capabilities = toml.isArray(path) ? toml.getArray(path) : null;
        return capabilities == null
                || capabilities.isEmpty()
                || capabilities.toList().containsAll(List.of("pull", "resolve"));
    }

    /** Where the first header of a table stands: keys in front of it are the registry's own. */
    private static int firstTable(String text) {
        TomlParseResult toml = Toml.parse(text);
        Set<Integer> tables = toml.keySet().stream()
                .filter(toml::isTable)
                .flatMap(name -> Optional.ofNullable(toml.inputPositionOf(List.of(name))).stream())
                .map(TomlPosition::line)
                .collect(Collectors.toSet());
        Matcher line = LINE.matcher(text);
        for (int number = 1; line.find(); number++) {
            if (tables.contains(number) && line.group().strip().startsWith("[")) {
                return line.start();
            }
        }
        return text.length();
    }

    /** containerd itself picks plain HTTP for a registry on localhost, so nothing is written for one. */
    private static Optional<String> server(String registry) {
        String host = registry.replaceFirst(":\\d+$", "");
        if (host.equals("localhost") || host.startsWith("127.") || host.equals("[::1]")) {
            return Optional.empty();
        }
        return Optional.of("https://" + (registry.equals("docker.io") ? "registry-1.docker.io" : registry));
    }

    private String key() {
        return mirror.getScheme() + "://" + mirror.getRawAuthority();
    }

    private static String quoted(List<String> names) {
        return names.stream()
                .map(name -> "\"" + Toml.tomlEscape(name) + "\"")
                .collect(Collectors.joining(", ", "[", "]"));
    }
}
