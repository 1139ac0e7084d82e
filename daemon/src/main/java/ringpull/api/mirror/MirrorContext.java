package ringpull.api.mirror;

import java.time.Duration;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import ringpull.catalog.grant.GrantedBlob;
import ringpull.catalog.grant.HubGrants;
import ringpull.catalog.grant.PrivateImages;
import ringpull.catalog.name.Arrivals;
import ringpull.catalog.signature.Signatures;
import ringpull.catalog.tag.Tags;
import ringpull.core.config.Config;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.fetch.Blobs;
import ringpull.origin.RegistryLists;

/**
 * The services that requests use.
 *
 * @param callWaitMin the least time to wait for the store or for a keep-alive piece. Zero, except in tests, whose timeouts are
 *     shorter than a pause of a busy machine
 */
record MirrorContext(
        Blobs blobs,
        SoundReads reads,
        LongSupplier storeLimitBytes,
        Tags tags,
        RegistryLists lists,
        HubGrants hub,
        PrivateImages privateImages,
        Arrivals names,
        Optional<Signatures> signatures,
        Journal journal,
        AccessLog accessLog,
        Meters meters,
        Config.Handoff handoff,
        Duration callWaitMin,
        BrokenOffBlobs brokenOff,
        XetDownloads xet,
        Predicate<String> excluded,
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
                names,
                signatures,
                journal,
                accessLog,
                meters,
                handoff,
                callWaitMin,
                brokenOff,
                xet,
                excluded,
                nanoTime);
    }
}
