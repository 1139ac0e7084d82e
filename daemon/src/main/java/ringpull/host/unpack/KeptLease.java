package ringpull.host.unpack;

import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import ringpull.core.blob.Digest;

/**
 * A lease that keeps snapshots without an image, as the unpacker lists it.
 *
 * @param renewer the daemon that renews it; empty for a pull, and for a lease of release 0.5.0 or earlier
 * @param isComplete whether all layers are known to have snapshots
 */
public record KeptLease(Digest key, Optional<Digest> renewer, boolean isComplete) {
    /** The lifetime that {@code pull --unpack} asks for. It also identifies the pulls among the leases of release 0.5.0. */
    public static final Duration AFTER_PULL = Duration.ofDays(3);

    String line() {
        return key + " " + renewer.map(Digest::toString).orElse("-") + " " + isComplete;
    }

    static KeptLease parse(String line) throws IOException {
        String[] fields = line.split(" ", -1);
        Optional<Digest> key = Digest.tryParse(fields[0]);
        if (key.isEmpty() || fields.length != 3) {
            throw new IOException("the unpacker is of another version: restart it");
        }
        return new KeptLease(key.get(), Digest.tryParse(fields[1]), Boolean.parseBoolean(fields[2]));
    }
}
