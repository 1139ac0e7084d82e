package ringpull.core.tls;

import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/** Builds the warning for a certificate that is not yet valid, expires soon or has expired. */
final class Expiry {
    private Expiry() {}

    static Optional<Problem> problem(CertificateSet set, Path file, Instant now) {
        Instant until = set.validUntil();
        Instant from = set.leaf().getNotBefore().toInstant();
        if (now.isBefore(from)) {
            return Optional.of(new Problem(
                    ProblemType.CERTIFICATE_NOT_YET_VALID,
                    "the certificate " + file + " is valid only from " + from + ", and this node's time is " + now
                            + ": other nodes refuse it until then; check the clock"));
        }
        if (now.isAfter(until)) {
            return Optional.of(new Problem(
                    ProblemType.CERTIFICATE_EXPIRED,
                    "the certificate " + file + " expired " + until
                            + ": other nodes refuse every new connection with this node, so it downloads only from the"
                            + " origin; replace the file, which is reloaded without a restart"));
        }
        return now.isAfter(Certificates.renewalDue(from, until))
                ? Optional.of(new Problem(
                        ProblemType.CERTIFICATE_EXPIRING,
                        "the certificate " + file + " expires " + until + ", in " + left(Duration.between(now, until))
                                + ": renew it; the file is reloaded without a restart"))
                : Optional.empty();
    }

    private static String left(Duration left) {
        return left.toDays() >= 2
                ? left.toDays() + " days"
                : left.toHours() >= 2 ? left.toHours() + " hours" : left.toMinutes() + " minutes";
    }
}
