package ringpull.cli;

import java.nio.file.Files;
import java.util.Optional;
import ringpull.core.config.Config;

/** Tells how to share the images that containerd already has. {@code join} does not do that itself, because it needs a root service. */
final class SharingAdvice {
    private SharingAdvice() {}

    /** Returns nothing if the root helper runs, or if sharing is off. */
    static Optional<String> of(Config config) {
        return config.containerd().share() == Config.Sharing.OFF
                        || Files.exists(config.helper().socket())
                ? Optional.empty()
                : Optional.of(
                        "to also share the images that containerd already has, start the root helper: systemctl enable"
                                + " --now ringpull-helper");
    }
}
