package ringpull.jobs.prefetch;

import java.io.IOException;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.Reason;
import ringpull.core.config.PrefetchConfig;
import ringpull.core.files.TextFile;

/**
 * The content of {@code [prefetch] docker_config} at one time.
 *
 * @param text empty if the file is not configured or cannot be read, which matters only after a refusal
 * @param advice what to do about a refusal
 */
record PullSecret(String text, String advice) {
    private static final int BYTES_MAX = 1 << 20;

    static PullSecret read(PrefetchConfig settings) {
        if (settings.dockerConfig().isEmpty()) {
            return new PullSecret(
                    "",
                    ". If the image is private, set [prefetch] docker_config, or the chart's"
                            + " prefetchPullSecret.existing. The image then stays private");
        }
        try {
            return new PullSecret(
                    TextFile.read(settings.dockerConfig().get(), BYTES_MAX),
                    ". Check the name, and the login in [prefetch] docker_config. The daemon runs no credential"
                            + " helper");
        } catch (IOException e) {
            return new PullSecret("", ". [prefetch] docker_config: " + e.getMessage());
        }
    }

    /** Replaces the advice for a command's user. */
    PullFailed explain(PullFailed failure) {
        return failure.reason() == Reason.DENIED || failure.reason() == Reason.NOT_FOUND
                ? failure.withAdvice(advice)
                : failure;
    }

    @Override
    public String toString() {
        return "a pull secret"; // without the passwords
    }
}
