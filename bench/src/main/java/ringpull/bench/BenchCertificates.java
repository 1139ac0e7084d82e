package ringpull.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import ringpull.core.pki.Authority;
import ringpull.core.pki.MemberFiles;
import ringpull.demo.NodeConfig;

/** A CA that issues certificates for the nodes and for nginx. */
record BenchCertificates(Path directory, Authority authority) {
    private static final Duration VALIDITY = Duration.ofDays(2);
    private static final String CLUSTER = "demo";

    static BenchCertificates make(Run run) throws IOException {
        Authority authority = Authority.create(CLUSTER, Instant.now(), VALIDITY);
        authority.write(run.directory(), true);
        return new BenchCertificates(run.directory(), authority);
    }

    /** Issues a certificate for one node. Nodes cannot share one, because it identifies the member. */
    NodeConfig.Certificates of(String name) throws IOException {
        return of(name, "127.0.0.1");
    }

    NodeConfig.Certificates of(String name, String address) throws IOException {
        return of(name, List.of(address));
    }

    NodeConfig.Certificates of(String name, List<String> addresses) throws IOException {
        MemberFiles files = MemberFiles.of(directory, name);
        files.issue(authority, Optional.empty(), addresses, Instant.now(), VALIDITY, true);
        return new NodeConfig.Certificates(
                files.certificate(), files.key(), directory.resolve(Authority.CERTIFICATE_FILE));
    }
}
