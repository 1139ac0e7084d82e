package ringpull.core.tls;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reloads certificates that change while the daemon runs. Logs certificate problems once a day, and immediately when
 * this member's certificate expires.
 */
public final class CertificateWatch implements AutoCloseable {
    /** Polling interval. Changed files are reloaded after one to two intervals. */
    static final Duration PERIOD = Duration.ofSeconds(2);

    private static final Duration WARN_EVERY = Duration.ofDays(1);
    private static final Logger log = LoggerFactory.getLogger(CertificateWatch.class);

    private final PeerTls tls;
    private final InstantSource clock;
    private final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().daemon().name("certificates").factory());
    private Instant warnedAt = Instant.MIN;
    private boolean wasExpired;

    CertificateWatch(PeerTls tls, InstantSource clock) {
        this.tls = tls;
        this.clock = clock;
    }

    public static CertificateWatch start(PeerTls tls, InstantSource clock) {
        CertificateWatch watch = new CertificateWatch(tls, clock);
        var _ = watch.thread.scheduleWithFixedDelay(watch::refresh, 0, PERIOD.toMillis(), TimeUnit.MILLISECONDS);
        return watch;
    }

    private void refresh() {
        try {
            tls.refresh();
            due(clock.instant()).forEach(problem -> log.warn("{}", problem));
        } catch (RuntimeException e) {
            log.error("cannot check the certificates for changes", e);
        }
    }

    /** Returns the problems that are due to be logged now. */
    List<String> due(Instant now) {
        boolean expired = now.isAfter(tls.validUntil());
        boolean expires = expired && !wasExpired;
        wasExpired = expired;
        boolean clockWentBack = now.isBefore(warnedAt);
        if (!expires && !clockWentBack && now.isBefore(warnedAt.plus(WARN_EVERY))) {
            return List.of();
        }
        List<String> problems = tls.problems(now);
        warnedAt = problems.isEmpty() ? Instant.MIN : now;
        return problems;
    }

    @Override
    public void close() {
        thread.shutdownNow();
    }
}
