package ringpull.volume.pull;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.Reference;
import ringpull.core.files.PathFilter;
import ringpull.origin.bucket.BucketFiles;
import ringpull.volume.folder.LinksAndFolders;

/**
 * One version of a name from any source.
 *
 * @param targets the files of a bucket or a share, each in its listed version, or else one name that the daemon resolves
 * @param objects present for a bucket
 */
public record Listing(
        String name,
        List<PullTarget> targets,
        LinksAndFolders others,
        Optional<BucketFiles> objects,
        ListingCheck check) {
    Listing(String name, List<PullTarget> targets, LinksAndFolders others, ListingCheck check) {
        this(name, targets, others, Optional.empty(), check);
    }

    Listing(String name, List<PullTarget> targets, ListingCheck check) {
        this(name, targets, LinksAndFolders.NONE, check);
    }

    /** See {@link PullTarget#of(String, boolean)} for {@code wantsFile}. */
    public static Listing of(
            String name, boolean wantsFile, PathFilter filter, BucketLister buckets, ShareLister shares)
            throws CommandFailed {
        refuseHubBucket(name);
        return switch (Reference.parse(name)) {
            case Reference.Bucket objects
            when objects.isUrl() && buckets.isPlainUrl(objects) ->
                new Listing(name, List.of(PullTarget.of(name, new Reference.Url(name))), () -> {});
            case Reference.Bucket objects -> buckets.list(objects, filter);
            case Reference.Shared shared -> shares.list(shared, filter);
            default -> new Listing(name, List.of(PullTarget.of(name, wantsFile)), () -> {});
        };
    }

    /** The version of a bucket's folder. */
    public Optional<String> folderVersion() {
        return objects.filter(BucketFiles::isFolder).map(BucketFiles::version);
    }

    /** The hub would be asked for a model of the organization "buckets", and answer that it does not exist. */
    public static void refuseHubBucket(String name) throws CommandFailed {
        if (Reference.parse(name) instanceof Reference.Model model && model.isStorageBucket()) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE,
                    "the hub's storage buckets are not supported, because their files have no SHA-256: download them"
                            + " with hf buckets sync");
        }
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
                listings.stream().map(Listing::others).reduce(LinksAndFolders.NONE, LinksAndFolders::and),
                () -> {
                    while (!unchecked.isEmpty()) {
                        unchecked.removeLast().check.run();
                    }
                });
    }
}
