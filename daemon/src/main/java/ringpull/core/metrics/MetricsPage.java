package ringpull.core.metrics;

import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Serves {@code /metrics} in Prometheus' text format, and {@code /readyz}, which reports whether this node is ready, and its
 * problems. Owns the meter registry.
 */
public final class MetricsPage implements AutoCloseable {
    private final PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    private final Meters meters = new Meters(registry);
    private final PageServer server;
    private volatile Supplier<Optional<String>> notReady = () -> Optional.of("the daemon is starting");

    private MetricsPage(PageServer server) {
        this.server = server;
    }

    /** @throws java.net.BindException if the port is taken */
    public static MetricsPage bind(InetSocketAddress address) throws IOException {
        MetricsPage page = new MetricsPage(new PageServer(address, System::nanoTime));
        page.meters.startAtZero();
        page.server.start(page::page);
        return page;
    }

    public Meters meters() {
        return meters;
    }

    public InetSocketAddress address() {
        return server.address();
    }

    /** @param why returns the reason why the node is not ready, or empty if it is ready */
    public void notReady(Supplier<Optional<String>> why) {
        notReady = why;
    }

    private PageServer.Page page(String path) {
        if (path.startsWith("/metrics")) {
            return new PageServer.Page(200, "text/plain; version=0.0.4; charset=utf-8", registry.scrape());
        }
        if (path.startsWith("/readyz")) {
            return readiness();
        }
        return PageServer.Page.text(404, "this port serves /metrics and /readyz");
    }

    /** Problems do not make a node unready: pulls still work, and an unready Pod would stop a rolling update. */
    private PageServer.Page readiness() {
        Optional<String> why = notReady.get();
        StringBuilder text = new StringBuilder(why.orElse("ready"));
        meters.problems().all().forEach(problem -> text.append("\nproblem: ").append(problem));
        return PageServer.Page.text(why.isEmpty() ? 200 : 503, text.toString());
    }

    @Override
    public void close() {
        server.close();
        registry.close();
    }
}
