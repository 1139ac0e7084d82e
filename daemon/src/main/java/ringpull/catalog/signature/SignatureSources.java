package ringpull.catalog.signature;

import java.time.Duration;
import java.util.Optional;
import ringpull.catalog.grant.AccessGrants;
import ringpull.catalog.grant.GrantedBlob;
import ringpull.catalog.grant.PrivateImages;
import ringpull.catalog.grant.PublicBlobs;
import ringpull.catalog.image.ManifestReader;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.tag.RecordedTags;
import ringpull.catalog.tag.Tags;
import ringpull.catalog.tag.Tags.TagOutcome;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.Timeouts;

/** The ways to read an image's signatures. Thread-safe. */
public final class SignatureSources {
    /** The limit for a bundle, and for the payload of a {@code .sig} layer. */
    static final int BYTES_MAX = 1 << 20;

    /** A record of this age is still used, but the registry is asked in the background whether the signature still exists. */
    private static final Duration RECHECK = Duration.ofMinutes(15);

    private final Tags tags;
    private final RecordedTags records;
    private final Timeouts timeouts;

    private final ManifestReader reader;
    private final PrivateImages privateImages;

    private final RecentChecks<ImageName, TagOutcome> rechecks = new RecentChecks<>(1_024, _ -> Duration.ofMinutes(1));

    private interface Resolver {
        TagOutcome resolve(ImageName tag) throws InterruptedException;
    }

    public SignatureSources(
            Tags tags, RecordedTags records, PublicBlobs blobs, PrivateImages privateImages, Timeouts timeouts) {
        this.timeouts = timeouts;
        this.tags = tags;
        this.records = records;
        this.reader = new ManifestReader(blobs, timeouts);
        this.privateImages = privateImages;
    }

    /** What the ring has recorded. A signature proves itself, so a pull need not wait for the registry to confirm it. */
    SignatureSource recorded(Repository repository) {
        return source(repository, tag -> {
            Optional<TagOutcome.Resolved> known = records.recorded(tag);
            if (known.flatMap(TagOutcome.Resolved::earlier)
                    .filter(earlier -> earlier.age().compareTo(RECHECK) > 0)
                    .isPresent()) {
                var _ = rechecks.get(tag, () -> tags.resolve(tag));
            }
            return known.isPresent() ? known.get() : new TagOutcome.Unresolved(Reason.NOT_FOUND, "");
        });
    }

    /** The registry, asked by this node. */
    SignatureSource current(Repository repository) {
        return source(repository, tags::resolve);
    }

    private SignatureSource source(Repository repository, Resolver resolver) {
        return new SignatureSource() {
            @Override
            public Optional<Digest> resolve(String tag) throws PullFailed, InterruptedException {
                return switch (resolver.resolve(new ImageName(repository, tag))) {
                    case TagOutcome.Resolved resolved -> Optional.of(resolved.digest());
                    case TagOutcome.Unresolved missing when missing.reason() == Reason.NOT_FOUND -> Optional.empty();
                    case TagOutcome.Unresolved(Reason reason, String detail, var _, var _) ->
                        throw new PullFailed(
                                reason,
                                reason == Reason.DENIED
                                        ? detail
                                                + ". For a private image, pull through the mirror, or run the"
                                                + " command after docker login"
                                        : detail);
                };
            }

            @Override
            public byte[] read(ContentKind kind, Digest digest) throws PullFailed, InterruptedException {
                return bytes(reader, kind, digest, repository);
            }
        };
    }

    /** The registry, asked with a client's credentials. */
    SignatureSource granted(Repository repository, String authorization) {
        return new SignatureSource() {
            @Override
            public Optional<Digest> resolve(String tag) throws PullFailed, InterruptedException {
                return grant(ContentKind.MANIFEST, tag).map(Grant::digest);
            }

            @Override
            public byte[] read(ContentKind kind, Digest digest) throws PullFailed, InterruptedException {
                Grant grant = grant(kind, digest.toString())
                        .orElseThrow(() -> new PullFailed(Reason.NOT_FOUND, "the registry does not have " + digest));
                try (GrantedBlob blob = privateImages.open(grant)) {
                    return bytes(new ManifestReader(blob, timeouts), kind, digest, repository);
                }
            }

            private Optional<Grant> grant(ContentKind kind, String reference) throws PullFailed, InterruptedException {
                return switch (privateImages.grants().ask(repository, kind, reference, Optional.of(authorization))) {
                    case AccessGrants.Answer.Granted(Grant grant) -> Optional.of(grant);
                    case AccessGrants.Answer.Refused refused
                    when refused.reason() == Reason.NOT_FOUND -> Optional.empty();
                    case AccessGrants.Answer.Refused(Reason reason, String detail, var _) ->
                        throw new PullFailed(reason, detail);
                    case AccessGrants.Answer.Challenge _ ->
                        throw new PullFailed(Reason.DENIED, "the client's token has expired");
                };
            }
        };
    }

    private static byte[] bytes(ManifestReader reader, ContentKind kind, Digest digest, Repository repository)
            throws PullFailed, InterruptedException {
        return kind == ContentKind.MANIFEST
                ? reader.bytes(digest, repository)
                : reader.document(digest, repository, BYTES_MAX);
    }

    /** Reads a manifest that is named by its digest alone. */
    byte[] manifest(Digest digest) throws PullFailed, InterruptedException {
        return reader.bytes(digest, Source.RING_ONLY);
    }
}
