package ringpull.api.mirror.registry;

import java.util.Optional;
import java.util.function.Predicate;
import ringpull.catalog.grant.PrivateImages;
import ringpull.catalog.name.Arrivals;
import ringpull.catalog.signature.ImageSignatures;
import ringpull.catalog.tag.Tags;
import ringpull.core.blob.Digest;
import ringpull.jobs.unpack.HeldPulls;
import ringpull.origin.RegistryLists;

/**
 * The services that the registry API uses.
 *
 * @param isManifest whether this node has stored a blob as a manifest
 * @param excluded whether {@code [mirror] exclude} lists a registry
 * @param closedToDocker whether the daemon cannot read Docker's settings for a registry
 * @param holds empty unless containerd's pulls may wait for the unpacker
 */
public record RegistryContext(
        Tags tags,
        RecentNames recent,
        Predicate<Digest> isManifest,
        RegistryLists lists,
        PrivateImages privateImages,
        Arrivals names,
        Optional<ImageSignatures> signatures,
        Predicate<String> excluded,
        Predicate<String> closedToDocker,
        Optional<HeldPulls> holds,
        EarlyLayers earlyLayers) {}
