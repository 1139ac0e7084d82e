package ringpull.volume.pull;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import ringpull.api.client.CommandFailed;
import ringpull.core.blob.Reference;
import ringpull.core.files.PathFilter;

/**
 * One version of a name from any source.
 *
 * @param targets the files of a bucket or a share, each in its listed version, or else one name that the daemon resolves
 * @param links the absolute targets of the symbolic links that leave the shares, by name. No file is listed below such a name
 */
public record Listing(String name, List<PullTarget> targets, List<Map.Entry<String, Path>> links, ListingCheck check) {
    Listing(String name, List<PullTarget> targets, ListingCheck check) {
        this(name, targets, List.of(), check);
    }

    /** See {@link PullTarget#of(String, boolean)} for {@code wantsFile}. */
    public static Listing of(
            String name, boolean wantsFile, PathFilter filter, BucketLister buckets, ShareLister shares)
            throws CommandFailed {
        return switch (Reference.parse(name)) {
            case Reference.Bucket objects -> buckets.list(objects, filter);
            case Reference.Shared shared -> shares.list(shared, filter);
            default -> new Listing(name, List.of(PullTarget.of(name, wantsFile)), () -> {});
        };
    }

    /**
     * Joins the names of one command. The check lists each source only once more, however often it runs.
     *
     * @param targets those of all listings, with the command's options applied
     */
    public static Listing merge(List<Listing> listings, List<PullTarget> targets) {
        List<Listing> unchecked = new ArrayList<>(listings);
        return new Listing(
                "",
                targets,
                listings.stream()
                        .flatMap(listing -> listing.links.stream())
                        .sorted(Map.Entry.comparingByKey())
                        .toList(),
                () -> {
                    while (!unchecked.isEmpty()) {
                        unchecked.removeLast().check.run();
                    }
                });
    }
}
