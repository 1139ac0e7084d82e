package ringpull.volume.importer;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Repository;

/**
 * An image in enroot's syntax, without the scheme: {@code [USER@][REGISTRY#]IMAGE[:TAG][@DIGEST]}.
 *
 * @param user may be empty, or have the form {@code name:password}
 * @param host the registry without its port, as enroot looks it up in the credentials file
 */
public record EnrootName(String user, String host, ImageName image) {
    static final String DOCKER_HUB_HOST = "registry-1.docker.io";

    /** A slash also ends the registry, if that has a dot or a port. Unlike Docker, enroot makes no exception for localhost. */
    private static final Pattern NAME = Pattern.compile("(?:(?<user>[^#]+?)@)??"
            + "(?:(?<registry>[^#/@]+(?=#)|[^#/@.:]*+[.:][^#/@]*+(?=/))[#/])?"
            + "(?<path>[a-z0-9/._-]+)(?::(?<tag>[\\w.-]+))?(?:[@:](?<digest>sha256:\\p{Alnum}+))?");

    private static final int CHARS_MAX = 8_192;

    /** @throws IllegalArgumentException with a reason that does not quote the user's part */
    public static EnrootName parse(String text) {
        Matcher parts = NAME.matcher(text);
        if (text.length() > CHARS_MAX || !parts.matches()) {
            throw new IllegalArgumentException(
                    "the name does not have the form [USER@][REGISTRY#]IMAGE[:TAG][@DIGEST]");
        }
        String registry = group(parts, "registry", Repository.DOCKER_HUB);
        String host = registry.replaceFirst(":\\d+$", "");
        registry = registry.replaceFirst("\\.(:\\d+)?$", "$1"); // a trailing dot names the same host
        if (registry.equals(DOCKER_HUB_HOST)
                || Repository.registryName(registry).equals(Repository.DOCKER_HUB)) {
            registry = Repository.DOCKER_HUB;
            host = DOCKER_HUB_HOST;
        } else if (!Repository.isRegistry(registry)) {
            registry += ":443"; // or the daemon would take the host for a namespace of Docker Hub
        }
        return new EnrootName(
                group(parts, "user", ""),
                host,
                new ImageName(
                        new Repository(registry, parts.group("path")),
                        group(parts, "digest", group(parts, "tag", "latest"))));
    }

    private static String group(Matcher parts, String name, String absent) {
        String text = parts.group(name);
        return text == null ? absent : text;
    }

    @Override
    public String toString() {
        return image.toString();
    }
}
