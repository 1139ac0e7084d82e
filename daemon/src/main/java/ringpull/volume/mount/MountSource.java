package ringpull.volume.mount;

import java.util.List;
import java.util.Optional;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.Digest;
import ringpull.v1.ResolveRequest;
import ringpull.volume.pull.BucketLister;
import ringpull.volume.pull.Listing;
import ringpull.volume.pull.PullRequests;
import ringpull.volume.pull.PullTarget;
import ringpull.volume.pull.ShareLister;

/**
 * What a mount shows.
 *
 * @param name as the user wrote it
 * @param targets one, or the files of a bucket's folder or a shared one
 * @param options the fields that all of its pulls share
 * @param sha256 the digest that a single file must have
 */
public record MountSource(
        String name, List<PullTarget> targets, ResolveRequest options, Optional<Digest> sha256, Listing listing) {

    /** @param sha256 may be empty */
    public static MountSource of(
            String name, String sha256, PullRequests requests, BucketLister buckets, ShareLister shares)
            throws CommandFailed {
        Listing listed = Listing.of(name, true, requests.filter(), buckets, shares);
        List<PullTarget> targets = listed.targets();
        PullTarget first = targets.getFirst();
        ResolveRequest.Builder request = requests.of(first);
        if (!first.isModel() && first.listed().isEmpty() && !requests.filter().selectsAll()) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE,
                    "include and exclude need a model, hf://org/model, or a bucket's folder. For an image, use path");
        }
        Optional<Digest> digest = PullRequests.sha256(sha256);
        if (!sha256.isEmpty() && (digest.isEmpty() || !first.isFile() || targets.size() > 1)) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "sha256 takes 64 hex digits, and belongs to a single URL");
        }
        // A digest in the request would let a tenant read any stored file without asking the server.
        if (!request.hasTenantDockerConfig()) {
            digest.ifPresent(given -> request.setDigest(given.toString()));
        }
        return new MountSource(name, targets, request.build(), digest, listed);
    }

    /** See {@link PullTarget#withPath}. */
    public MountSource withPath(String path) throws CommandFailed {
        return path.isEmpty()
                ? this
                : new MountSource(name, List.of(targets.getFirst().withPath(path)), options, sha256, listing);
    }

    /** The size of the files of a bucket or a share; otherwise 0. */
    public long listedBytes() {
        return targets.stream().mapToLong(file -> file.listedBytes().orElse(0L)).sum();
    }

    /** Whether the name or the environment may have given credentials for a file. The daemon knows that for other sources. */
    boolean hasSignedUrls() {
        PullTarget first = targets.getFirst();
        return first.listedBytes().isPresent() || (first.isFile() && name.matches("(?s).*[?@].*"));
    }

    @Override
    public String toString() {
        return name; // the options have credentials
    }
}
