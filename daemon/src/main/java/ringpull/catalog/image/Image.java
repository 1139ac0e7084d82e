package ringpull.catalog.image;

import java.util.List;
import java.util.Optional;
import ringpull.catalog.tag.Tags;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.manifest.ContentPart;

/**
 * The blobs of an image, for the requested platforms.
 *
 * @param root the index or manifest that its tag resolves to
 * @param earlier present if the registry was unavailable and its previous response was used
 * @param parts each blob once: index, manifests, configs, layers
 */
public record Image(ImageName name, Digest root, Optional<Tags.Earlier> earlier, List<ContentPart> parts) {
    public Image {
        parts = List.copyOf(parts);
    }

    /** Whether a container runtime would unpack layers of it. */
    public boolean isRunnable() {
        return parts.stream().anyMatch(ContentPart::isImageConfig)
                && parts.stream().anyMatch(part -> part.role() == ContentPart.Role.LAYER);
    }
}
