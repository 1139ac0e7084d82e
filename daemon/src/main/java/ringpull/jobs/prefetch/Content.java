package ringpull.jobs.prefetch;

import java.io.IOException;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import ringpull.catalog.hub.HubToken;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.resolve.Caller;
import ringpull.catalog.resolve.CallerIdentity;
import ringpull.catalog.resolve.Catalog;
import ringpull.catalog.resolve.Permit;
import ringpull.catalog.resolve.Resolved;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;
import ringpull.core.config.PrefetchConfig;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.Platform;
import ringpull.store.NamedContent;

/**
 * The distinct blobs of an image, a model or a bucket's folder.
 *
 * @param named the record that is pinned
 * @param lack describes a file that cannot be downloaded; empty if there is none
 */
record Content(NamedContent named, Permit permit, List<Piece> pieces, String lack) {
    Content {
        Set<Digest> seen = new HashSet<>();
        pieces = pieces.stream().filter(piece -> seen.add(piece.digest())).toList();
    }

    /**
     * One blob, under its name in the store.
     *
     * @param source where an origin has it
     * @param granted its image, if that was resolved with the login
     */
    record Piece(ContentPart part, Source source, Optional<Resolved.Artifact> granted) {
        PartProgress pull(ContentPulls pulls) throws PullFailed, InterruptedException {
            if (granted.isEmpty()) {
                return pulls.pull(part, source);
            }
            List<ContentPart> own = granted.get().image().parts().stream()
                    .filter(listed -> listed.digest().equals(digest().content()))
                    .limit(1)
                    .toList();
            return granted.get().only(own).pull(pulls, _ -> {}).stream()
                    .findFirst()
                    .orElseThrow(
                            () -> new PullFailed(Reason.NOT_HELD, "its manifest was evicted before it was pinned"));
        }

        Digest digest() {
            return part.digest();
        }

        long sizeBytes() {
            return part.sizeBytes();
        }
    }

    String version() {
        return named.version();
    }

    /** A name cannot be resolved. The message includes advice. */
    static final class Unknown extends Exception {
        /** Whether the login or the name is no longer valid. Some origins answer an expired login with 404. */
        final boolean isRefusal;

        Unknown(String why, boolean isRefusal) {
            super(why);
            this.isRefusal = isRefusal;
        }
    }

    /**
     * Resolves a name as a client would. For an image, only the manifests are downloaded.
     *
     * @param earlier the previous result for this name, whose blobs need no new grants
     */
    static Content of(String name, Optional<Content> earlier, PrefetchConfig settings, Catalog catalog, Instant now)
            throws Unknown, InterruptedException {
        Reference reference = Reference.parseName(name);
        List<Platform> platforms =
                settings.platforms().stream().map(Platform::parse).toList();
        String token = reference instanceof Reference.Model ? token(settings) : "";
        PullSecret secret = PullSecret.read(settings);
        Content all = null;
        for (Platform platform : platforms.isEmpty() ? List.of(Platform.host()) : platforms) {
            Caller caller = new Caller(
                    new CallerIdentity.Node(secret.text()),
                    Optional.of(platform),
                    settings.files(),
                    token,
                    Optional.empty(),
                    _ -> {});
            try (Resolved resolved = catalog.resolve(reference, caller)) {
                Content one = of(
                        resolved,
                        Permit.forAll(resolved, earlier.map(Content::permit).orElse(Permit.NONE)),
                        now);
                all = all == null ? one : all.and(one);
                if (!resolved.files().isEmpty()) {
                    break; // only manifests have platforms
                }
            } catch (PullFailed e) {
                throw new Unknown(
                        (reference instanceof Reference.Image ? secret.explain(e) : e).messageFor(name),
                        e.reason() == Reason.DENIED || e.reason() == Reason.NOT_FOUND);
            }
        }
        return Objects.requireNonNull(all);
    }

    /** A folder that has been downloaded. */
    static Content of(NamedContent folder) {
        List<Piece> pieces = folder.parts().stream()
                .filter(part -> part.sizeBytes() > 0)
                .map(part -> new Piece(
                        ContentPart.file(part.digest(), part.sizeBytes()), Source.RING_ONLY, Optional.empty()))
                .toList();
        return new Content(folder, Permit.NONE, pieces, "");
    }

    private static String token(PrefetchConfig settings) throws Unknown {
        try {
            return settings.tokenFile().isPresent()
                    ? HubToken.read(settings.tokenFile().get())
                    : "";
        } catch (IOException e) {
            throw new Unknown("[prefetch] token_file: " + e.getMessage(), true);
        }
    }

    private static Content of(Resolved resolved, Permit permit, Instant now) {
        Optional<Resolved.Artifact> granted = resolved instanceof Resolved.Artifact artifact
                ? artifact.tenant().map(_ -> artifact)
                : Optional.empty();
        return new Content(
                resolved.named(resolved.recordedName(), permit, now),
                permit,
                resolved.blobs().entrySet().stream()
                        .map(blob -> new Piece(blob.getKey(), blob.getValue(), granted))
                        .toList(),
                resolved.lack().orElse(""));
    }

    /** Adds another platform of the image. */
    private Content and(Content other) {
        return new Content(
                other.named.with(Stream.concat(named.parts().stream(), other.named.parts().stream())
                        .distinct()
                        .toList()),
                Permit.union(List.of(permit, other.permit)),
                Stream.concat(pieces.stream(), other.pieces.stream()).toList(),
                lack);
    }
}
