package ringpull.catalog.resolve;

import java.util.Collection;
import java.util.Set;
import java.util.stream.Collectors;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ContentPart;
import ringpull.store.NamedContent;

/**
 * Blobs that a caller may use. A manifest can name any digest, including another tenant's private layer. If the node stores that layer,
 * no download asks the registry for it. So reading, unpacking, and the pins of rollouts and prefetching require this type, and only
 * the checks here create it. A model's files need none, because the hub itself has listed them for the caller. Immutable.
 */
public final class Permit {
    public static final Permit NONE = new Permit(Set.of());

    /** The names in the store. */
    private final Set<Digest> blobs;

    private Permit(Set<Digest> blobs) {
        this.blobs = blobs;
    }

    /**
     * Permits all blobs of a name that this node has resolved for itself or for an administrator. If that needed a login, the registry must grant each layer.
     *
     * @param earlier spares the registry those requests if it has all blobs
     */
    public static Permit forAll(Resolved resolved, Permit earlier) throws PullFailed, InterruptedException {
        Set<Digest> blobs =
                resolved.blobs().keySet().stream().map(ContentPart::digest).collect(Collectors.toSet());
        if (resolved instanceof Resolved.Artifact image
                && image.tenant().isPresent()
                && !earlier.blobs.containsAll(blobs)) {
            image.tenant().get().checkLayers(image.manifests());
        }
        return new Permit(blobs);
    }

    /**
     * Permits one of a name's blobs if the origin's answers so far allow that, and otherwise nothing. Sends no request.
     *
     * @param isTrusted whether the reader is an administrator or the CSI driver, and not an ordinary user
     */
    public static Permit forOne(Resolved resolved, Digest stored, boolean isTrusted) {
        boolean isPermitted = switch (resolved) {
            case Resolved.Artifact image ->
                image.tenant().map(pull -> pull.wasGranted(stored)).orElse(isTrusted || isAddedList(image, stored));
            // A caller can state any digest for a URL, but a private name comes from the server's answer.
            case Resolved.Web _ -> isTrusted || stored.isPrivate();
            case Resolved.Blob _, Resolved.FileList _ -> isTrusted;
        };
        return isPermitted ? new Permit(Set.of(stored)) : NONE;
    }

    /** An ordinary user who knows the digest of added files may pull them, and the mirror does not serve their list. */
    private static boolean isAddedList(Resolved.Artifact artifact, Digest stored) {
        return artifact.image().name().source().equals(Source.RING_ONLY)
                && !stored.isPrivate()
                && artifact.image().parts().stream()
                        .anyMatch(part -> part.digest().equals(stored)
                                && (part.role() == ContentPart.Role.INDEX || part.role() == ContentPart.Role.MANIFEST));
    }

    /** Permits the content of a rollout's task. The member that sent it has made the check, and the ring is one trust domain. */
    public static Permit ofMember(NamedContent content) {
        return new Permit(
                content.parts().stream().map(NamedContent.Part::digest).collect(Collectors.toSet()));
    }

    public static Permit union(Collection<Permit> permits) {
        return new Permit(
                permits.stream().flatMap(permit -> permit.blobs.stream()).collect(Collectors.toSet()));
    }

    public boolean has(Digest stored) {
        return blobs.contains(stored);
    }

    /** The content digests of the blobs that have private names. */
    public Set<Digest> privateDigests() {
        return blobs.stream().filter(Digest::isPrivate).map(Digest::content).collect(Collectors.toSet());
    }
}
