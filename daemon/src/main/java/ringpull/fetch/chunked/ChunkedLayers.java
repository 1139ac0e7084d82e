package ringpull.fetch.chunked;

import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.function.LongSupplier;
import ringpull.cluster.records.SharedRecords;
import ringpull.cluster.ring.Holders.Holder;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.Digest;
import ringpull.core.blob.PrivateNames;
import ringpull.core.blob.Repository;
import ringpull.core.limits.Caches;
import ringpull.core.limits.ClientShare;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Timeouts;
import ringpull.core.trace.BlobTrace;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Recipe;
import ringpull.fetch.Recipes;
import ringpull.fetch.Sources;
import ringpull.fetch.service.Fetcher;
import ringpull.fetch.source.ChunkedLayer;
import ringpull.store.FileBlobStore;
import ringpull.store.StoredBlob;

/**
 * Offers a recipe for each zstd:chunked layer that no member has, if the ring has older layers of the same repository. Other blobs cost
 * one lookup in memory. Thread-safe.
 *
 * <p>A node downloads the whole layer in these cases:
 *
 * <ul>
 *   <li>The layer is smaller than 4 MiB, or its table of contents has more than 8 MiB or 200,000 pieces.
 *   <li>Older layers have less than a fifth of it. Only layers that a node downloaded count, not those that it shares
 *       from containerd. In an insecure ring, a node finds only its own.
 *   <li>The registry ignores, limits or stalls range requests, or a download is estimated to be faster.
 *   <li>The node is busy with two other rebuilds, or the result does not match its digest.
 *   <li>The link between nodes is not much faster than the registry. The other nodes wait for the whole rebuilt layer,
 *       which would then take longer than a shared download.
 * </ul>
 */
public final class ChunkedLayers implements Recipes {
    private static final FoldedLog log = FoldedLog.of(ChunkedLayers.class);

    /** The requests for a smaller layer would cost more than they save. */
    private static final long LAYER_BYTES_MIN = 4 << 20;

    /** The number of older layers whose tables of contents are compared with the new one. */
    private static final int BASES_MAX = 3;

    /** Limits memory: a rebuild keeps two tables of contents and some ranges. */
    private static final int REBUILDS_MAX = 2;

    /** Layers whose sizes differ by less than about a quarter count as equally near, so that the newer one is preferred. */
    private static final int STEPS_OF_NEARNESS = 4;

    private static final int REGISTRIES_MAX = 256;
    private static final Duration LIMITED_PAUSE = Duration.ofMinutes(10);

    private final Node node;

    /** The registries that have recently answered a range with 429. Their layers are downloaded with few requests. */
    private final Set<String> limiting;

    private final Semaphore turns = new Semaphore(REBUILDS_MAX, true);
    private final Map<Digest, Arriving> arriving = Caches.map(ClientShare.DOWNLOADS_MAX);

    /** The parts of the daemon that rebuilds use. */
    public record Node(
            Fetcher fetcher,
            FileBlobStore store,
            Sources sources,
            SharedRecords records,
            PrivateNames privateNames,

            LongSupplier nanoTime,
            Timeouts timeouts) {}

    /** A layer that is added to its repository's list when it is stored. */
    private record Arriving(LayerList list, BlobTrace trace) {}

    /** @param holders empty if it is in this node's store */
    record Base(Digest digest, long sizeBytes, List<Member> holders) {}

    public ChunkedLayers(Node node) {
        this.node = node;
        limiting = Caches.set(REGISTRIES_MAX, LIMITED_PAUSE, node.nanoTime());
    }

    @Override
    public Optional<Recipe> find(BlobRequest request, BlobTrace trace) throws IOException, InterruptedException {
        Digest digest = request.digest();
        Repository repository = request.repository().orElse(null);
        ChunkedLayer layer = repository == null
                ? null
                : node.fetcher().chunkedLayer(repository, digest).orElse(null);
        if (repository == null || layer == null || layer.sizeBytes() < LAYER_BYTES_MIN) {
            return Optional.empty();
        }
        LayerList list = new LayerList(node, repository, digest.isPrivate());
        arriving.put(digest, new Arriving(list, trace));
        if (node.fetcher().isHeld(digest) || limiting.contains(repository.wireHost())) {
            return Optional.empty();
        }
        List<Base> bases = list.read(trace).stream()
                .filter(old -> !layer.layersOfImage().contains(old))
                .flatMap(old -> base(list.storedName(old)).stream())
                .filter(old -> old.sizeBytes >= layer.sizeBytes() * Plan.REUSED_SHARE_MIN)
                .sorted(Comparator.comparingLong(old ->
                        (long) (STEPS_OF_NEARNESS * Math.abs(Math.log((double) old.sizeBytes / layer.sizeBytes())))))
                .limit(BASES_MAX)
                .sorted(Comparator.comparing(old -> !old.holders.isEmpty()))
                .toList();
        return bases.isEmpty()
                ? Optional.empty()
                : Optional.of(new LayerRecipe(
                        node,
                        new RegistryRanges(
                                node.sources().origin(),
                                request.source().orElseThrow(),
                                layer.sizeBytes(),
                                trace,
                                node.nanoTime(),
                                () -> limiting.add(repository.wireHost()),
                                node.timeouts()),
                        layer.sizeBytes(),
                        bases,
                        turns,
                        trace));
    }

    private Optional<Base> base(Digest digest) {
        Optional<StoredBlob> stored = node.store().find(digest);
        if (stored.isPresent()) {
            return Optional.of(new Base(digest, stored.get().sizeBytes(), List.of()));
        }
        List<Holder> holders = node.fetcher().trustedHolders(digest);
        return holders.stream()
                .findFirst()
                .map(nearest -> new Base(
                        digest,
                        nearest.sizeBytes(),
                        holders.stream()
                                .filter(holder -> holder.sizeBytes() == nearest.sizeBytes())
                                .map(Holder::member)
                                .toList()));
    }

    @Override
    public void stored(Digest digest) {
        Arriving layer = arriving.remove(digest);
        if (layer != null) {
            try {
                List<Digest> earlier = layer.list.read(layer.trace);
                synchronized (this) {
                    layer.list.add(digest.content(), earlier);
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            } catch (IOException e) {
                log.warn("cannot record {} as a base for newer layers: {}", digest, e.toString());
            }
        }
    }
}
