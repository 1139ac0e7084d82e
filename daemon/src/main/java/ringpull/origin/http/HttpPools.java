package ringpull.origin.http;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ScheduledThreadPoolExecutor;

/** The connection pools of one kind of origin, and the thread that cancels what takes too long. Thread-safe. */
public final class HttpPools implements AutoCloseable {
    private final String table;
    private final HttpEnvironment httpEnvironment;
    private final ScheduledThreadPoolExecutor deadlines;
    private final List<HttpPool> pools = new CopyOnWriteArrayList<>();

    /** @param table of the configuration that names origins, as messages call it: {@code [[registry]]} */
    public HttpPools(String table, HttpEnvironment httpEnvironment) {
        this.table = table;
        this.httpEnvironment = httpEnvironment;
        this.deadlines = new ScheduledThreadPoolExecutor(
                1, Thread.ofPlatform().daemon().name("origin-deadlines").factory());
        deadlines.setRemoveOnCancelPolicy(true);
    }

    /** Opens a pool for what the configuration names: it may lead anywhere, also inside the site and without TLS. */
    public HttpPool named(Trust trust, Proxies proxies) {
        return open(false, trust, proxies, Connections.PER_HOST_MAX);
    }

    /** The same for what has nothing of its own: with the authorities and proxies of this host. */
    public HttpPool named() {
        return named(ofThisHost(), httpEnvironment.proxies());
    }

    /** Like {@link #named()}, with more connections: for bodies that are read at the speed of a client. */
    public HttpPool relaying() {
        return open(false, ofThisHost(), httpEnvironment.proxies(), Connections.RELAYED_PER_HOST_MAX);
    }

    /** Opens a pool for what only clients name: it leads to public addresses, and over TLS, alone. */
    public HttpPool unnamed() {
        return open(true, ofThisHost(), httpEnvironment.proxies(), Connections.PER_HOST_MAX);
    }

    private Trust ofThisHost() {
        return new Trust(Map.of(), httpEnvironment.authorities()::context);
    }

    private HttpPool open(boolean guarded, Trust trust, Proxies proxies, int connectionsPerHost) {
        Egress egress = new Egress(guarded, proxies, table, httpEnvironment);
        HttpPool pool = new HttpPool(egress, trust, proxies, connectionsPerHost, table, httpEnvironment, deadlines);
        pools.add(pool);
        return pool;
    }

    /** Closes every connection, also those in use. */
    @Override
    public void close() {
        pools.forEach(HttpPool::close);
        deadlines.shutdownNow();
    }
}
