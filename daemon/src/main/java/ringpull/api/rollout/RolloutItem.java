package ringpull.api.rollout;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.catalog.hub.ModelName;
import ringpull.catalog.resolve.Resolved;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ContentPart;
import ringpull.store.NamedContent;

/**
 * One name of a rollout, for one platform.
 *
 * @param resolved empty for content that was looked up in the store
 */
record RolloutItem(NamedContent content, Optional<Resolved> resolved) {
    boolean isPrivate() {
        return content.parts().stream().anyMatch(part -> part.digest().isPrivate());
    }

    /** Whether this is a name in {@code [hub] published}. A node without that list would ask the hub for it. */
    boolean isPublishedModel() {
        return resolved.orElse(null) instanceof Resolved.FileList list
                && list.sources().containsValue(Source.RING_ONLY);
    }

    boolean isContainerImage() {
        return resolved.orElse(null) instanceof Resolved.Artifact artifact
                && artifact.image().isRunnable();
    }

    private Stream<ContentPart> parts() {
        return resolved.stream().flatMap(name -> name.blobs().keySet().stream());
    }

    /** The platforms of the images that were selected from an index. */
    List<String> platforms() {
        return parts().filter(part -> part.role() == ContentPart.Role.MANIFEST
                        && !part.platform().isEmpty())
                .map(ContentPart::platform)
                .distinct()
                .toList();
    }

    Map<Digest, Long> sizes() {
        return TaskRunner.sizes(List.of(content));
    }

    /** The sources that a download notes for the blobs. That of a private blob names no repository. */
    Map<Digest, String> sources() {
        Map<Digest, String> sources = new HashMap<>();
        resolved.map(Resolved::blobs).orElse(Map.of()).forEach((part, from) -> {
            Digest blob = part.digest();
            from.known()
                    .map(origin -> blob.isPrivate()
                            ? new Grant(
                                    Grant.origin(origin), ContentKind.BLOB, blob.content(), "", part.sizeBytes(), "")
                            : origin)
                    .ifPresent(source -> sources.put(blob, source.wireName()));
        });
        return sources;
    }

    long sizeOfOnePlatform() {
        List<String> platforms = platforms();
        return platforms.size() < 2
                ? TaskRunner.sum(sizes())
                : parts().filter(part ->
                                part.platform().isEmpty() || part.platform().equals(platforms.getFirst()))
                        .mapToLong(ContentPart::sizeBytes)
                        .sum();
    }

    /** The sizes of the blobs that a download does not bring back, such as manifests and file lists. */
    Map<Digest, Long> irreplaceable() {
        Map<Digest, Long> sizes = sizes();
        (resolved.orElse(null) instanceof Resolved.FileList list ? list.sources().keySet().stream() : parts())
                .filter(part -> part.role() == ContentPart.Role.LAYER || part.role() == ContentPart.Role.CONFIG)
                .forEach(part -> sizes.remove(part.digest()));
        return sizes;
    }

    /** The same with only these blobs. It shares this item's grants, and is not closed. */
    RolloutItem only(Set<Digest> blobs) {
        Set<Digest> digests = blobs.stream().map(Digest::content).collect(Collectors.toSet());
        Predicate<ContentPart> isWanted = part -> digests.contains(part.digest().content());
        return new RolloutItem(
                content.with(content.parts().stream()
                        .filter(part -> blobs.contains(part.digest()))
                        .toList()),
                resolved.map(whole -> switch (whole) {
                    case Resolved.Artifact artifact ->
                        artifact.only(artifact.image().parts().stream()
                                .filter(isWanted)
                                .toList());
                    case Resolved.FileList list -> {
                        Map<ContentPart, Source> some = new LinkedHashMap<>(list.sources());
                        some.keySet().removeIf(isWanted.negate());
                        yield new Resolved.FileList(
                                list.name(), list.version(), List.of(), some, Map.of(), false, List::of);
                    }
                    default -> whole;
                }));
    }

    /** The name under which the same version is resolved again. */
    Optional<String> reference() {
        return resolved.flatMap(RolloutItem::withVersion);
    }

    private static Optional<String> withVersion(Resolved resolved) {
        if (resolved instanceof Resolved.Artifact artifact) {
            ImageName name = artifact.image().name();
            return Optional.of(
                    name.isPublished()
                            ? name.recordedName() + "@" + resolved.version()
                            : new ImageName(name.source(), resolved.version()).toString());
        }
        if (Reference.parse(resolved.name()) instanceof Reference.Model model) {
            return Optional.of(ModelName.of(model).at(resolved.version()).toString());
        }
        return resolved instanceof Resolved.Blob ? Optional.of(resolved.version()) : Optional.empty();
    }
}
