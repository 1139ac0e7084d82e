package ringpull.core.tls;

import java.time.Duration;
import ringpull.core.limits.Periodic;

/** Reloads certificates that change while the daemon runs. */
public final class CertificateWatch implements AutoCloseable {
    /** Polling interval. Changed files are reloaded after one to two intervals. */
    static final Duration PERIOD = Duration.ofSeconds(2);

    private final Periodic timer = Periodic.platform("certificates");

    private CertificateWatch() {}

    public static CertificateWatch start(PeerTls tls) {
        CertificateWatch watch = new CertificateWatch();
        watch.timer.startNow(PERIOD, tls::refresh);
        return watch;
    }

    @Override
    public void close() {
        timer.close();
    }
}
