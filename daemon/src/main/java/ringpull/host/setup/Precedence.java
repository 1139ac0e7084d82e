package ringpull.host.setup;

import java.util.function.Predicate;
import ringpull.core.config.Config;
import ringpull.core.config.RegistryPattern;

/**
 * Decides for which registries the mirror is put in front of the site's own settings.
 *
 * @param excluded the registries that are never mirrored
 * @param hasCertificate the registries for which the daemon has a client certificate, or may use the site's
 */
public record Precedence(Predicate<String> excluded, Predicate<String> hasCertificate) {
    public static Precedence of(Config config) {
        return new Precedence(
                config.mirror()::excludes,
                registry -> RegistryPattern.table(config.registries(), registry)
                        .filter(table -> table.inheritsCredentials()
                                || table.certificate().isPresent())
                        .isPresent());
    }
}
