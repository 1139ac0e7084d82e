package ringpull.mirror;

import java.util.function.LongSupplier;
import ringpull.config.Config;
import ringpull.fetch.Blobs;
import ringpull.grant.GrantedBlob;
import ringpull.grant.HubGrants;
import ringpull.grant.PrivateImages;
import ringpull.metrics.Meters;
import ringpull.origin.RegistryLists;
import ringpull.tag.Tags;
import ringpull.trace.Journal;

/** What requests are answered from. */
record MirrorParts(
        Blobs blobs,
        SoundReads reads,
        Tags tags,
        RegistryLists lists,
        HubGrants hub,
        PrivateImages privateImages,
        Journal journal,
        Meters meters,
        Config.Handoff handoff,
        BrokenOffBlobs brokenOff,
        LongSupplier nanoTime) {
    /** The same for a client that was granted a blob. */
    MirrorParts with(GrantedBlob granted) {
        return new MirrorParts(
                granted, reads, tags, lists, hub, privateImages, journal, meters, handoff, brokenOff, nanoTime);
    }
}
