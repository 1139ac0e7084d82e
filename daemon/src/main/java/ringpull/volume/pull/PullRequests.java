package ringpull.volume.pull;

import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Supplier;
import ringpull.core.blob.Digest;
import ringpull.core.files.PathFilter;
import ringpull.v1.ResolveRequest;
import ringpull.v1.TaskOptions;

/**
 * Builds the daemon's requests from the options of a command or a volume. Only a model gets the patterns and the token.
 *
 * @param common has the platform, and a Pod's credentials
 * @param hubToken is called only for a model; may give an empty text
 */
public record PullRequests(ResolveRequest common, PathFilter filter, Supplier<String> hubToken) {
    /** Parses the value of {@code --sha256}. */
    public static Optional<Digest> sha256(String typed) {
        return Digest.tryParse("sha256:" + typed.toLowerCase(Locale.ROOT).replaceFirst("^sha256:", ""));
    }

    /** @param willRead whether the downloads should stay in the page cache */
    public PullRequests withWillRead(boolean willRead) {
        return new PullRequests(common.toBuilder().setWillRead(willRead).build(), filter, hubToken);
    }

    /** The options for {@link PullTarget#resolve}. */
    public ResolveRequest.Builder of(PullTarget target) {
        return target.isModel()
                ? common.toBuilder()
                        .addAllInclude(filter.include())
                        .addAllExclude(filter.exclude())
                        .setHubToken(hubToken.get())
                : common.toBuilder();
    }

    /** The options for the nodes of a rollout. */
    public TaskOptions.Builder task() {
        return TaskOptions.newBuilder()
                .setPlatform(common.getPlatform())
                .addAllInclude(filter.include())
                .addAllExclude(filter.exclude());
    }

    /** Empty unless one of the targets is a model. */
    public String tokenFor(List<PullTarget> targets) {
        return targets.stream().anyMatch(PullTarget::isModel) ? hubToken.get() : "";
    }

    @Override
    public String toString() {
        return filter.toString(); // without the credentials
    }
}
