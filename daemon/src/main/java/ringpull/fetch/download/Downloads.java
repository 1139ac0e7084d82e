package ringpull.fetch.download;

import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.blame.ChunkRereader;
import ringpull.cluster.blame.Evidence;
import ringpull.cluster.blame.PendingEvidence;
import ringpull.cluster.blame.Reputation;
import ringpull.core.hash.HashThreads;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.core.trace.Journal;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Recipes;
import ringpull.fetch.Sources;
import ringpull.fetch.source.HolderChoice;
import ringpull.fetch.source.HomeBlobs;
import ringpull.fetch.source.ManifestSizes;
import ringpull.fetch.source.SizeCheck;
import ringpull.fetch.swarm.SwarmEngine;
import ringpull.fetch.unstored.StoreBypass;
import ringpull.fetch.verify.BlobVerifier;
import ringpull.fetch.verify.HintSource;
import ringpull.fetch.verify.Hints;
import ringpull.fetch.verify.LadderSearch;
import ringpull.store.BlobStore;

/** Creates downloads ({@link Download}) with their components, and owns their threads. Thread-safe. */
public final class Downloads implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(Downloads.class);
    private static final long STOP_SECONDS = 5;

    private final BlobStore store;
    private final Sources sources;
    private final PendingEvidence cases;
    private final ManifestSizes manifestSizes;
    private final Journal journal;
    private final Meters meters;
    private final ExecutorService threads = Executors.newThreadPerTaskExecutor(
            Thread.ofVirtual().name("fetch-", 0).factory());
    private final HashThreads hashing = new HashThreads("proof");

    /**
     * Separate from the verification threads, because assigning blame reads chunks from members again and blocks on
     * them.
     */
    private final HashThreads judging = new HashThreads("judge");

    private final SwarmEngine engine;
    private final HomeBlobs homes;
    private final List<Recipes> recipes = new CopyOnWriteArrayList<>();

    /** @param cases tracks who is at fault for verification failures */
    public Downloads(
            BlobStore store,
            Sources sources,
            PendingEvidence cases,
            SwarmServices swarm,
            ManifestSizes manifestSizes,
            Journal journal,
            Meters meters,
            Timeouts timeouts) {
        this.store = store;
        this.sources = sources;
        this.cases = cases;
        this.manifestSizes = manifestSizes;
        this.journal = journal;
        this.meters = meters;
        engine = new SwarmEngine(
                swarm.swarmClient(),
                swarm.pulls(),
                sources.ring(),
                sources.origin(),
                sources.transport(),
                sources.download(),
                cases.reputation(),
                threads,
                timeouts);
        homes = new HomeBlobs(swarm.swarmClient(), swarm.smallBlobs(), manifestSizes, sources.origin(), threads);
    }

    public void rebuildWith(Recipes more) {
        recipes.add(more);
    }

    /** Starts the download of a blob on its own thread. */
    public void begin(
            BlobRequest request,
            BlobFetch fetch,
            StoreBypass bypass,
            WrongBytes wrongBytes,
            Runnable mismatch,
            Runnable ended) {
        execute(() -> {
            try {
                fetch.runsOn(Thread.currentThread());
                download(request, fetch).run(bypass, wrongBytes, mismatch);
            } finally {
                ended.run();
            }
        });
    }

    /** Starts the download of a file under a provisional name. The caller closes it. */
    public ProvisionalDownload begin(BlobRequest request, long sizeBytes, ProvisionalDownload.Role role) {
        BlobFetch fetch = new BlobFetch(request.digest(), store, false);
        fetch.origins().join(request);
        var _ = fetch.onChange(() -> {}); // the caller waits until it closes the download
        Journal events = new Journal(InstantSource.system());
        PendingEvidence unused = // no digest can show who was at fault
                new PendingEvidence(Reputation.inMemory(InstantSource.system()), ChunkRereader.NONE, events);
        Components parts = components(request, fetch, events, unused);
        boolean trustsMembers = engine.client().statements().areSigned();
        ProvisionalDownload download = new ProvisionalDownload(parts, sizeBytes, role, trustsMembers);
        download.start(this::execute);
        return download;
    }

    private void execute(Runnable download) {
        Meters.Task task = meters.beginTask();
        threads.execute(() -> {
            try (task) {
                download.run();
            }
        });
    }

    /** The components of one download. */
    record Components(
            BlobTrace trace,
            PartialDownload blob,
            HolderChoice choice,
            SwarmAttempt swarm,
            OriginReads reads,
            DownloadEvidence blame) {}

    private Components components(BlobRequest request, BlobFetch fetch, Journal events, PendingEvidence faults) {
        BlobTrace trace = new BlobTrace(request.digest(), events, meters, fetch.counts());
        DownloadEvidence blame = new DownloadEvidence(faults, judging, store, trace);
        Evidence evidence = blame.evidence();
        LadderSearch ladders = new LadderSearch(request.digest(), sources.ladders(), evidence, threads);
        HintSource pullers = new HintSource(request.digest(), sources.ladders(), engine.client()::self);
        Hints.Setup hints = new Hints.Setup(pullers, threads, engine.timeouts().of(Wait.HINTS), System::nanoTime);
        BlobVerifier verifier = new BlobVerifier(fetch, ladders, hashing, hints);
        SizeCheck sizes = new SizeCheck(
                request, manifestSizes, fetch.origins(), sources.origin(), store, trace, engine.timeouts());
        PartialDownload blob =
                new PartialDownload(request, store, fetch, verifier, sizes, manifestSizes, engine.timeouts());
        HolderChoice choice = new HolderChoice(request, sources.ring(), cases, manifestSizes, engine.timeouts());
        OriginReads reads =
                new OriginReads(fetch.origins(), sources.origin(), sources.transport(), blob, trace, engine.timeouts());
        SwarmAttempt swarm = new SwarmAttempt(engine, homes, choice, fetch.origins(), reads, blob, evidence, trace);
        return new Components(trace, blob, choice, swarm, reads, blame);
    }

    private Download download(BlobRequest request, BlobFetch fetch) {
        Components parts = components(request, fetch, journal, cases);
        return new Download(fetch, new Rebuild(request, recipes, parts.blob, parts.trace), parts);
    }

    /** Interrupts all downloads. Their partial files are kept for the next start. */
    @Override
    public void close() {
        threads.shutdownNow();
        try {
            if (!threads.awaitTermination(STOP_SECONDS, TimeUnit.SECONDS)) {
                log.warn("downloads are still running while the daemon stops");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        hashing.close();
        judging.close();
    }
}
