package ringpull.host.setup;

import java.net.URI;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.tomlj.Toml;
import org.tomlj.TomlArray;
import org.tomlj.TomlParseResult;
import org.tomlj.TomlPosition;

/**
 * Writes and parses {@code hosts.toml}. It writes only settings that containerd 1.6 and later support, because
 * containerd silently ignores a file with an unknown one. The marker comments identify Ringpull's files on hosts, and
 * must not change.
 *
 * @param mirror the host that containerd should try first
 * @param old whether this is containerd 1.x. Its parser rejects brackets, and so IPv6 addresses, in a table's header,
 *     while 2.x recognizes only tables that have their own header
 * @param writer selects the comment that explains how to undo the change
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
    private static final Pattern MARKS = Pattern.compile("\\A" + anyOf(writer -> writer.mark));
    private static final Pattern BEGINS = Pattern.compile(anyOf(writer -> writer.begin));
    private static final Pattern ADDED = Pattern.compile(BEGINS + "(?s:.*?)" + Pattern.quote(END) + "\n?");

    private static final Pattern LINE = Pattern.compile("[^\\n]*\\n|[^\\n]+$");

    /**
     * The writer of a hosts.toml: a setup command or the daemon. Docker and containerd may read the same directory. A file that was
     * set up for both has a marker for each, and stays until both setups are undone.
     */
    enum Writer {
        SETUP(
                "# Written by \"ringpull setup containerd\", which replaces it; delete this file to undo that.\n",
                "# Added by \"ringpull setup containerd\", whose --undo removes it:\n"),
        DOCKER(
                "# Written by \"ringpull setup docker\", which replaces it; its --undo removes it.\n",
                "# Added by \"ringpull setup docker\", whose --undo removes it:\n"),
        DAEMON(OF_DAEMON, ADDED_BY_DAEMON);

        private final String mark;
        private final String begin;

        Writer(String mark, String begin) {
            this.mark = mark;
            this.begin = begin;
        }

        boolean isForSameClientAs(Writer other) {
            return (this == DOCKER) == (other == DOCKER);
        }

        String mark() {
            return mark;
        }
    }

    HostsToml(URI mirror, boolean old) {
        this(mirror, old, Writer.SETUP);
    }

    /** Names of files in the same directory. Each client entry is a certificate file and its key file. */
    record Certificates(List<String> authorities, List<List<String>> clients) {}

    /**
     * Returns the text of a file that Ringpull owns.
     *
     * @param registry empty for all registries
     * @param certificates must be listed, because containerd ignores unlisted ones once a {@code hosts.toml} exists
     */
    String of(Optional<String> registry, Certificates certificates) {
        StringBuilder text = new StringBuilder(writer.mark);
        registry.flatMap(HostsToml::server)
                .ifPresent(server -> text.append("server = \"").append(server).append("\"\n"));
        return text.append(keys(certificates)).append('\n').append(stanza()).toString();
    }

    /** containerd 1.x ignores a file without hosts, and then uses the certificate files in the directory. */
    static boolean leavesCertificatesOpen(String text) {
        TomlParseResult toml = Toml.parse(text);
        return Stream.of("host", "ca", "client").noneMatch(toml::contains);
    }

    private static String keys(Certificates certificates) {
        StringBuilder text = new StringBuilder();
        if (!certificates.authorities.isEmpty()) {
            text.append("ca = ").append(quoted(certificates.authorities)).append('\n');
        }
        if (!certificates.clients.isEmpty()) {
            text.append("client = [")
                    .append(certificates.clients.stream().map(HostsToml::quoted).collect(Collectors.joining(", ")))
                    .append("]\n");
        }
        return text.toString();
    }

    /** The table that sends requests to the mirror first. */
    String stanza() {
        String setting = "capabilities = [\"pull\", \"resolve\"]";
        return old && key().contains("[")
                ? "[host]\n  \"" + key() + "\" = { " + setting + " }\n"
                : "[host.\"" + key() + "\"]\n  " + setting + "\n";
    }

    static boolean isOurs(String text) {
        return MARKS.matcher(text).find();
    }

    /** Returns a pattern for one or more consecutive markers. */
    private static String anyOf(Function<Writer, String> marker) {
        return Arrays.stream(Writer.values())
                .map(marker)
                .map(Pattern::quote)
                .collect(Collectors.joining("|", "(?:", ")+"));
    }

    /** Returns the text that replaces {@code present}, with the other client's marker if {@code present} has one. */
    String replacing(String present, String text) {
        Set<Writer> writers = otherWriters(present);
        if (writers.isEmpty()) {
            return text;
        }
        writers.add(writer);
        return withMarkers(text, writers);
    }

    /** Returns the text without this client's marker. Empty if the other client was not set up with it. */
    Optional<String> leftToOtherClient(String text) {
        Set<Writer> others = otherWriters(text);
        return others.isEmpty() ? Optional.empty() : Optional.of(withMarkers(text, others));
    }

    private Set<Writer> otherWriters(String text) {
        Matcher found = markers(text);
        String markers = found.find() ? found.group() : "";
        Set<Writer> others = EnumSet.allOf(Writer.class);
        others.removeIf(other ->
                other.isForSameClientAs(writer) || !(markers.contains(other.mark) || markers.contains(other.begin)));
        return others;
    }

    private static String withMarkers(String text, Set<Writer> writers) {
        boolean isWholeFile = isOurs(text);
        String markers =
                writers.stream().map(one -> isWholeFile ? one.mark : one.begin).collect(Collectors.joining());
        return markers(text).replaceFirst(Matcher.quoteReplacement(markers));
    }

    private static Matcher markers(String text) {
        return (isOurs(text) ? MARKS : BEGINS).matcher(text);
    }

    /**
     * Inserts the mirror before the other hosts in a file that Ringpull does not own. Returns empty if that is not
     * possible.
     */
    Optional<String> extend(String text, Certificates certificates) {
        String rest = without(text);
        String added = writer.begin + (leavesCertificatesOpen(rest) ? keys(certificates) : "") + stanza() + END + "\n";
        int at = firstTable(rest);
        String head = rest.substring(0, at);
        String extended = (head.isEmpty() || head.endsWith("\n") ? head : head + "\n") + added + rest.substring(at);
        return asks(extended) ? Optional.of(extended) : Optional.empty();
    }

    /** Reverts {@link #extend}. */
    static String without(String text) {
        return ADDED.matcher(text).replaceAll("");
    }

    /** Returns whether a file has a host table for the mirror, with any capabilities. */
    boolean hasMirror(String file) {
        TomlParseResult toml = Toml.parse(withoutDefaultPath(file));
        return !toml.hasErrors() && toml.isTable(List.of("host", key()));
    }

    /** K3s appends the default path {@code /v2} to the mirror's URL. */
    private String withoutDefaultPath(String file) {
        return file.replace(key() + "/v2\"", key() + "\"");
    }

    /** Returns whether a file sends both tag and blob requests to the mirror, regardless of its author. */
    boolean asks(String file) {
        if (!hasMirror(file)) {
            return false;
        }
        String text = withoutDefaultPath(file);
        TomlParseResult toml = Toml.parse(text);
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

    /** Returns the offset of the first table header. The keys before it apply to the registry itself. */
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

    static String quoted(List<String> names) {
        return names.stream()
                .map(name -> "\"" + Toml.tomlEscape(name) + "\"")
                .collect(Collectors.joining(", ", "[", "]"));
    }
}
