package ringpull.core.tls;

import java.security.cert.CertificateEncodingException;
import java.security.cert.X509Certificate;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Counts every rejection of a peer's certificate, and logs each certificate once. Thread-safe. */
final class Refusals {
    /** Maximum number of certificates logged, so that an attacker who generates certificates cannot flood the log. */
    static final int LOGGED_MAX = 256;

    private static final Logger log = LoggerFactory.getLogger(Refusals.class);
    private static final int NAME_CHARS = 200;

    private final LongAdder count = new LongAdder();
    private final Set<String> logged = ConcurrentHashMap.newKeySet();
    private final int loggedMax;

    /** @param loggedMax maximum number of certificates to log; further ones are only counted */
    Refusals(int loggedMax) {
        this.loggedMax = loggedMax;
    }

    void add(X509Certificate certificate, String why) {
        count.increment();
        try {
            String fingerprint = CertificateFingerprint.ofCertificate(certificate);
            if (logged.size() < loggedMax && logged.add(fingerprint)) {
                log.warn(
                        "refused the certificate of {} (sha256:{}): {}",
                        sanitized(certificate.getSubjectX500Principal().getName()),
                        fingerprint,
                        sanitized(why));
            }
        } catch (CertificateEncodingException e) {
            log.debug("refused a certificate that cannot be encoded: {}", e.toString());
        }
    }

    long count() {
        return count.sum();
    }

    /** Replaces control characters in untrusted text, and truncates it. */
    private static String sanitized(String text) {
        String clean = text.replaceAll("\\p{Cntrl}", "?");
        return clean.length() <= NAME_CHARS ? clean : clean.substring(0, NAME_CHARS) + "…";
    }
}
