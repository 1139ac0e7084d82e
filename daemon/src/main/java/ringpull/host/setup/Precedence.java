package ringpull.host.setup;

import java.util.function.Predicate;
import ringpull.core.config.Config;
import ringpull.core.config.RegistryPattern;

/**
 * Decides for which registries the mirror is put in front of the site's own settings.
 *
 * @param excluded the registries that are never mirrored
 * @param hasCertificate the registries for which the daemon has a client certificate, or may use the site's
 * @param hasEndpoints the registries whose hosts the daemon takes from its own configuration, and not from the site's files
 */
public record Precedence(Predicate<String> excluded, Predicate<String> hasCertificate, Predicate<String> hasEndpoints) {
    /** A daemon with the default configuration. */
    public static final Precedence NONE = new Precedence(_ -> false, _ -> false, _ -> false);

    public static Precedence of(Config config) {
        return new Precedence(
                config.mirror()::excludes,
                hasTable(
                        config,
                        table -> table.inheritsCredentials()
                                || table.certificate().isPresent()),
                hasTable(config, table -> !table.endpoints().isEmpty()));
    }

    private static Predicate<String> hasTable(Config config, Predicate<Config.Registry> condition) {
        return registry -> RegistryPattern.table(config.registries(), registry)
                .filter(condition)
                .isPresent();
    }

    Precedence excluding(Predicate<String> more) {
        return new Precedence(excluded.or(more), hasCertificate, hasEndpoints);
    }
}
