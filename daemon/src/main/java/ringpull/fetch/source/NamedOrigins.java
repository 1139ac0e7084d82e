package ringpull.fetch.source;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.core.blob.Source;
import ringpull.fetch.BlobRequest;

/**
 * The origins that were named by the clients that share one download. Clients may add more while the download runs; it
 * falls back to those when no other source is left. Thread-safe.
 */
public final class NamedOrigins {
    /** Maximum number of origins per download. */
    static final int ORIGINS_MAX = 8;

    private final List<BlobRequest> origins = new ArrayList<>();
    private boolean ended;

    /** Adds a client's request. Returns false if the download is about to fail, so that the client needs a new one. */
    public synchronized boolean join(BlobRequest request) {
        if (ended) {
            return false;
        }
        int known = origins.indexOf(request);
        if (known >= 0) {
            origins.get(known).source().orElseThrow().merge(request.source().orElseThrow());
        } else if (request.source().isPresent() && origins.size() < ORIGINS_MAX) {
            origins.add(request);
        }
        return true;
    }

    public synchronized boolean isEmpty() {
        return origins.isEmpty();
    }

    /** Returns a request by its position in the order of arrival. Every such request has a repository. */
    public synchronized Optional<BlobRequest> get(int index) {
        return index < origins.size() ? Optional.of(origins.get(index)) : Optional.empty();
    }

    public synchronized List<String> repositories() {
        return origins.stream()
                .flatMap(request -> request.source().stream())
                .map(Source::wireName)
                .toList();
    }

    /** Stops accepting clients and returns true, unless there are more origins than the {@code tried} ones. */
    public synchronized boolean endUnlessMoreThan(int tried) {
        ended |= origins.size() <= tried;
        return ended;
    }

    public synchronized void end() {
        ended = true;
    }
}
