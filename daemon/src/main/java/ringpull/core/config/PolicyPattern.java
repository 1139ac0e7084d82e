package ringpull.core.config;

import java.net.InetAddress;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The patterns of a {@link Policy}. A {@code *} stands for any characters. All spellings of a name match alike. */
public final class PolicyPattern {
    static final String HUB = "hf://";

    /** The first component must look like a host, so that {@code team/*} is not mistaken for a pattern of Docker Hub. */
    static final Pattern IMAGE =
            Pattern.compile("\\*|(?=[^/]*[.:*]|(?i:localhost)/)(?:[A-Za-z0-9.*-]{1,255}|\\[[0-9A-Fa-f:]{2,45}])"
                    + "(?::\\d{1,5})?(?=.{2,256}$)(?:/[a-z0-9._*-]++)++");

    static final Pattern MODEL =
            Pattern.compile(HUB + "(?:(?:models|datasets|spaces|kernels)/)?[\\w.*-]{1,96}(?:/[\\w.*-]{1,96})?");

    private static final String DOCKER_HUB = "docker.io";
    private static final String LIBRARY = "library/";
    private static final Set<String> DOCKER_HUB_ALIASES =
            Set.of("index.docker.io", "registry-1.docker.io", "registry.docker.io", "registry.hub.docker.com");
    private static final Pattern HOST_AND_PORT = Pattern.compile("(.*?)\\.*(?::(\\d{1,5}))?");
    private static final int HTTPS_PORT = 443;

    private PolicyPattern() {}

    private record Server(String host, int port) {
        static Server of(String registry) {
            Matcher parts = HOST_AND_PORT.matcher(registry.toLowerCase(Locale.ROOT));
            if (!parts.matches()) {
                return new Server(registry, HTTPS_PORT);
            }
            return new Server(
                    canonical(parts.group(1)), parts.group(2) == null ? HTTPS_PORT : Integer.parseInt(parts.group(2)));
        }

        private static String canonical(String host) {
            try {
                return host.startsWith("[")
                        ? InetAddress.ofLiteral(host).getHostAddress()
                        : DOCKER_HUB_ALIASES.contains(host) ? DOCKER_HUB : host;
            } catch (IllegalArgumentException e) {
                return host;
            }
        }
    }

    /** @param anyPort whether a pattern without a port matches every port, and not only 443 */
    public static boolean matchesImage(String pattern, String registry, String path, boolean anyPort) {
        int slash = pattern.indexOf('/');
        if (slash < 0 || pattern.startsWith(HUB)) {
            return pattern.equals("*");
        }
        Server wanted = Server.of(pattern.substring(0, slash));
        Server server = Server.of(registry);
        boolean samePort = wanted.port == server.port || (anyPort && wanted.port == HTTPS_PORT);
        if (!samePort || !matches(wanted.host, server.host)) {
            return false;
        }
        String paths = pattern.substring(slash + 1);
        String official = path.startsWith(LIBRARY) ? path.substring(LIBRARY.length()) : path;
        return matches(paths, path)
                || (server.host.equals(DOCKER_HUB)
                        && !official.contains("/")
                        && (matches(paths, official) || matches(paths, LIBRARY + official)));
    }

    /** The hub ignores the case of a name. */
    static boolean matchesModel(String pattern, String kind, String name) {
        if (!pattern.startsWith(HUB)) {
            return false;
        }
        String wanted = pattern.substring(HUB.length()).toLowerCase(Locale.ROOT);
        boolean hasKind = wanted.equals("*") || wanted.matches("(?:models|datasets|spaces|kernels)/.*");
        return matches(hasKind ? wanted : "models/" + wanted, kind + "/" + name.toLowerCase(Locale.ROOT));
    }

    /** Whether the whole text matches. The time is linear in the number of wildcards. */
    public static boolean matches(String pattern, String text) {
        String[] parts = pattern.split("\\*", -1);
        if (parts.length == 1 || !text.startsWith(parts[0])) {
            return pattern.equals(text);
        }
        int end = parts[0].length();
        for (int i = 1; i < parts.length - 1; i++) {
            int start = text.indexOf(parts[i], end);
            if (start < 0) {
                return false;
            }
            end = start + parts[i].length();
        }
        return text.substring(end).endsWith(parts[parts.length - 1]);
    }
}
