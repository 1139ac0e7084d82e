package ringpull.catalog.tag;

import java.time.Duration;
import java.time.InstantSource;
import java.util.Optional;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.home.SilentHome;
import ringpull.cluster.records.RecordPeers;
import ringpull.cluster.records.SharedRecords;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.PrivateNames;
import ringpull.core.limits.Timeouts;
import ringpull.origin.Origin;
import ringpull.store.TagRecords;
import ringpull.store.memory.MemoryBlobStore;

/** The names of a node without pins. */
public final class LocalTags implements Tags, AutoCloseable {
    public final SharedTags shared;
    final RegistryTags images;
    private final MemoryBlobStore store = MemoryBlobStore.create();

    LocalTags(Origin origin, RecordedTags records, Timeouts timeouts) {
        InstantSource clock = records::now;
        SharedRecords none = new SharedRecords(
                store, store.tags(), RecordPeers.NONE, new PrivateNames(new byte[PrivateNames.KEY_BYTES]), clock);
        PinnedNames pins = new PinnedNames(none, records.access(), store, _ -> false, Optional.empty(), clock);
        shared = new SharedTags(origin, records, System::nanoTime, timeouts);
        images = new RegistryTags(shared, new PinnedTags(records, pins, (_, _) -> false, _ -> false), timeouts);
    }

    /** For a node without a ring and without imported images. */
    public static LocalTags of(Origin origin, RepositoryAccess access, Duration staleMax, Timeouts timeouts) {
        return new LocalTags(origin, new RecordedTags(access, _ -> false, _ -> false, staleMax, false), timeouts);
    }

    public static LocalTags of(Origin origin, TagRecords records, Duration staleMax, InstantSource clock) {
        return of(origin, access(records, clock), staleMax, Timeouts.STRETCHED);
    }

    /** Keeps its records in memory. */
    public static RepositoryAccess access(InstantSource clock) {
        return access(new MemoryTags(), clock);
    }

    public static RepositoryAccess access(TagRecords records, InstantSource clock) {
        return new RepositoryAccess(
                new Verdicts(records, new SilentHome(), () -> false, _ -> new HomeAnswers.Reader("", ""), clock),
                _ -> {},
                Timeouts.STRETCHED);
    }

    @Override
    public Optional<TagOutcome.Unresolved> refusal(ImageName manifest, TagOutcome.Resolved root)
            throws InterruptedException {
        return images.refusal(manifest, root);
    }

    @Override
    public boolean hasRecord(ImageName name) throws InterruptedException {
        return images.hasRecord(name);
    }

    @Override
    public TagOutcome despiteLimit(ImageName name, TagOutcome.Unresolved limit) throws InterruptedException {
        return images.despiteLimit(name, limit);
    }

    @Override
    public TagOutcome resolve(ImageName name, Asker asker) throws InterruptedException {
        return images.resolve(name, asker);
    }

    @Override
    public void close() {
        shared.close();
        store.close();
    }
}
