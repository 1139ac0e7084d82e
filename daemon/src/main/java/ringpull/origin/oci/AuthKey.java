package ringpull.origin.oci;

import java.util.Locale;
import ringpull.core.config.RegistryPattern;

/**
 * The registry, or the part of it, to which an entry of a docker config.json or a pull secret applies.
 *
 * @param host in lower case, with the port if there is one; may contain wildcards
 * @param path a repository or a prefix of repositories; empty for the whole registry
 */
record AuthKey(String host, String path) {
    /** Reads {@code registry.example/team}, and {@code https://registry.example/v1/} as docker writes it. */
    static AuthKey of(String text) {
        String plain = text.strip().replaceFirst("^https?://", "");
        int slash = plain.indexOf('/');
        String host = slash < 0 ? plain : plain.substring(0, slash);
        String path = slash < 0 ? "" : plain.substring(slash + 1).replaceFirst("/+$", "");
        return new AuthKey(host.toLowerCase(Locale.ROOT), path.matches("v[12]") ? "" : path);
    }

    boolean covers(AuthKey repository) {
        boolean inside = path.isEmpty() || (repository.path + "/").startsWith(path + "/");
        return inside && RegistryPattern.matches(host, repository.host);
    }
}
