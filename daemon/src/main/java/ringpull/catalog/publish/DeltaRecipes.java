package ringpull.catalog.publish;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.publish.record.RecordCodec;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.delta.BaseFiles;
import ringpull.core.delta.XorDelta;
import ringpull.core.hash.HashThreads;
import ringpull.core.limits.Caches;
import ringpull.core.manifest.ContentPart;
import ringpull.core.trace.BlobTrace;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Recipe;
import ringpull.fetch.Recipes;
import ringpull.store.BlobStore;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;
import ringpull.v1.PublishedVersion;

/** Rebuilds the files of published versions from their deltas, if this node has the base. Thread-safe. */
final class DeltaRecipes implements Recipes {
    private static final int OFFERS_MAX = 8 * RecordCodec.DELTAS_MAX;

    private final BlobStore store;
    private final ContentPulls pulls;
    private final Predicate<Digest> isWithheld;
    private final HashThreads threads;
    private final Map<Digest, Offer> offers = Caches.map(OFFERS_MAX);

    private record Offer(PublishedVersion.Delta delta, Version version) {}

    /** Reads the list of a version once for all its deltas. */
    private final class Version {
        private final PublishedVersion record;
        private Optional<Set<ContentPart>> listed = Optional.empty();

        Version(PublishedVersion record) {
            this.record = record;
        }

        synchronized boolean lists(PublishedVersion.Delta delta) throws IOException {
            if (listed.isEmpty()) {
                Set<ContentPart> offered =
                        record.getDeltasList().stream().map(Version::file).collect(Collectors.toSet());
                listed = ManifestContents.of(store, Digest.parse(record.getRoot()))
                        .map(listing -> listing.parts().stream()
                                .map(part -> ContentPart.file(part.digest(), part.sizeBytes()))
                                .filter(offered::contains)
                                .collect(Collectors.toSet()));
            }
            return listed.orElse(Set.of()).contains(file(delta));
        }

        private static ContentPart file(PublishedVersion.Delta delta) {
            return ContentPart.file(Digest.parse(delta.getFileDigest()), delta.getFileBytes());
        }
    }

    DeltaRecipes(BlobStore store, ContentPulls pulls, Predicate<Digest> isWithheld, HashThreads threads) {
        this.store = store;
        this.pulls = pulls;
        this.isWithheld = isWithheld;
        this.threads = threads;
    }

    /** Lets later downloads use the deltas of a version. */
    void offer(Digest root, List<PublishedVersion.Delta> deltas) {
        Version offered = new Version(PublishedVersion.newBuilder()
                .setRoot(root.toString())
                .addAllDeltas(deltas)
                .build());
        deltas.forEach(delta -> offers.put(Digest.parse(delta.getFileDigest()), new Offer(delta, offered)));
    }

    /**
     * A rebuilt file reveals bytes of its base. So a base must be a blob that every client may read: {@link Digest#parse} rejects the
     * name of a private one, and one from a withdrawn repository is refused here.
     */
    @Override
    public Optional<Recipe> find(BlobRequest request, BlobTrace trace) throws IOException {
        Offer offer = offers.get(request.digest());
        if (offer == null || request.source().isPresent()) {
            return Optional.empty();
        }
        PublishedVersion.Delta delta = offer.delta;
        // Space is reserved for this size, so it must be the manifest's.
        boolean isListed = offer.version.lists(delta);
        // Downloads would wait for each other if a delta could be rebuilt from a delta.
        if (!isListed || offers.containsKey(Digest.parse(delta.getDeltaDigest()))) {
            return Optional.empty();
        }
        List<Digest> bases = Stream.concat(Stream.of(delta.getBaseDigest()), delta.getMoreBaseDigestsList().stream())
                .map(Digest::parse)
                .toList();
        return BaseFiles.open(bases, base -> isWithheld.test(base) ? Optional.empty() : store.inspect(base))
                .map(base -> new FromDelta(delta, base, trace));
    }

    private final class FromDelta implements Recipe {
        private final PublishedVersion.Delta delta;
        private final BaseFiles base;
        private final BlobTrace trace;

        FromDelta(PublishedVersion.Delta delta, BaseFiles base, BlobTrace trace) {
            this.delta = delta;
            this.base = base;
            this.trace = trace;
        }

        @Override
        public long sizeBytes() {
            return delta.getFileBytes();
        }

        @Override
        public Optional<Reuse> write(Output out) throws IOException, InterruptedException {
            Digest digest = Digest.parse(delta.getDeltaDigest());
            try (PinOwner pins = store.pinOwner()) {
                pins.pin(Map.of(digest, delta.getDeltaBytes()));
                PartProgress end = pulls.pull(ContentPart.file(digest, delta.getDeltaBytes()), Source.RING_ONLY);
                trace.journal().attribute(digest, trace.digest());
                if (end.state() == PartProgress.State.FAILED) {
                    throw new IOException("the delta did not arrive: " + end.note());
                }
                try (BlobFile file = store.inspect(digest)
                        .orElseThrow(() -> new IOException("the delta is no longer in the store"))) {
                    threads.call(() -> {
                        XorDelta.apply(base, file, sizeBytes(), out::write);
                        return true;
                    });
                }
                trace.note(
                        "peer",
                        end.source().isEmpty() ? "delta" : end.source(),
                        end.peerBytes(),
                        "the delta " + digest);
                return Optional.of(new Reuse(delta.getBaseDigest(), sizeBytes() - delta.getDeltaBytes()));
            } catch (StoreFull e) {
                throw new IOException("the delta does not fit into the store", e);
            }
        }

        @Override
        public void close() throws IOException {
            base.close();
        }
    }
}
