package ringpull.api.mirror;

import java.util.function.LongSupplier;
import ringpull.catalog.grant.GrantedBlob;
import ringpull.catalog.grant.HubGrants;
import ringpull.catalog.grant.PrivateImages;
import ringpull.catalog.tag.Tags;
import ringpull.core.config.Config;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.fetch.Blobs;
import ringpull.origin.RegistryLists;

/** The services that requests use. */
record MirrorContext(
        Blobs blobs,
        SoundReads reads,
        LongSupplier storeLimitBytes,
        Tags tags,
        RegistryLists lists,
        HubGrants hub,
        PrivateImages privateImages,
        Journal journal,
        Meters meters,
        Config.Handoff handoff,
        BrokenOffBlobs brokenOff,
        LongSupplier nanoTime) {
    /** Returns a context that reads the blob that a client was granted. */
    MirrorContext with(GrantedBlob granted) {
        return new MirrorContext(
                granted,
                reads,
                storeLimitBytes,
                tags,
                lists,
                hub,
                privateImages,
                journal,
                meters,
                handoff,
                brokenOff,
                nanoTime);
    }
}
