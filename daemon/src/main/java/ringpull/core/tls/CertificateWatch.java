package ringpull.core.tls;

import java.time.Duration;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reloads certificates that change while the daemon runs. */
public final class CertificateWatch implements AutoCloseable {
    /** Polling interval. Changed files are reloaded after one to two intervals. */
    static final Duration PERIOD = Duration.ofSeconds(2);

    private static final Logger log = LoggerFactory.getLogger(CertificateWatch.class);

    private final PeerTls tls;

    private final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().daemon().name("certificates").factory());

    private CertificateWatch(PeerTls tls) {
        this.tls = tls;
    }

    public static CertificateWatch start(PeerTls tls) {
        CertificateWatch watch = new CertificateWatch(tls);
        var _ = watch.thread.scheduleWithFixedDelay(watch::refresh, 0, PERIOD.toMillis(), TimeUnit.MILLISECONDS);
        return watch;
    }

    private void refresh() {
        try {
            tls.refresh();

        } catch (RuntimeException e) {
            log.error("cannot check the certificates for changes", e);
        }
    }

    @Override
    public void close() {
        thread.shutdownNow();
    }
}
