package ringpull.core.tls;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;

/** Provides a member's certificate, its private key and the CAs of its ring. */
public interface CertificateSource {
    /** Returns the files that this source reads. The caller reloads the source when one of them changes. */
    List<Path> watched();

    /** Returns the path of this member's certificate, for use in messages. */
    Path certificate();

    /** @throws IOException with a message that names the configuration key, the file and the remedy */
    CertificateSet read(Instant now) throws IOException;
}
