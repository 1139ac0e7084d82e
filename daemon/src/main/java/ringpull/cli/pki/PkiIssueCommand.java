package ringpull.cli.pki;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.Json;
import ringpull.core.pki.Authority;
import ringpull.core.pki.MemberFiles;

/** {@code ringpull pki issue}. */
@Command(
        name = "issue",
        header = "Create a certificate for a node.",
        description = {
            "Writes NODE.pem (mode 0644) and NODE.key (mode 0600) beside ca.pem and ca.key. The certificate"
                    + " contains the URI ringpull://CLUSTER/NODE, which identifies the node to the others. Each node"
                    + " needs a certificate of its own. A node keeps its place in the ring if its next certificate has"
                    + " the same name.",
            "",
            "Before a certificate expires, create a new one with --renew, and replace the old one on the"
                    + " node. The daemon loads it without a restart. If a node's key may be compromised, add the"
                    + " fingerprint of its certificate to the file [peer] revoked on every node, and create a new"
                    + " certificate with --force."
        },
        footer = {
            "  ringpull pki issue --dir pki --name gpu-1",
            "  ringpull pki issue --dir pki --name gpu-1 --renew",
            "  cd pki && scp gpu-1.pem gpu-1.key ca.pem root@gpu-1:/etc/ringpull/",
            "",
            "Keys of --json: certificate, key, ca, identity, expires"
        })
public final class PkiIssueCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Option(
            names = "--name",
            paramLabel = "NODE",
            required = true,
            description =
                    "The node's name, which is also used for the file names. No two nodes may have the same" + " name.")
    private String name = "";

    @Option(
            names = "--dir",
            paramLabel = "DIRECTORY",
            defaultValue = ".",
            description = "Where ca.pem and ca.key are, and where to write. Default: the current directory.")
    private Path directory = Path.of(".");

    @Option(
            names = "--cluster",
            paramLabel = "NAME",
            description = "The ring that the node belongs to. Default: the ring that was given to ringpull pki init."
                    + " Nodes of different rings reject each other, even if the same CA issued their"
                    + " certificates.")
    private @Nullable String cluster;

    @Option(
            names = "--address",
            paramLabel = "ADDRESS",
            description =
                    "An IP address or DNS name to write into the certificate, for other programs. Ringpull does not"
                            + " check it. May be given several times.")
    private List<String> addresses = new ArrayList<>();

    @Option(
            names = "--days",
            paramLabel = "DAYS",
            defaultValue = "365",
            description = "How many days the certificate is valid. It expires no later than the CA. Default:"
                    + " ${DEFAULT-VALUE}.")
    private int days = 365;

    @Option(
            names = "--renew",
            description = "Replace the certificate. Keep the key and, unless given, the ring and the addresses.")
    private boolean renew;

    @Option(names = "--force", description = "Replace the certificate and the key.")
    private boolean force;

    @Option(names = "--json", description = "Print the result as one line of JSON. The keys are listed below.")
    private boolean json;

    @Override
    public Integer call() throws IOException {
        if (renew && force) {
            throw new ParameterException(
                    spec.commandLine(), "--renew keeps the key and --force replaces it: give only one of them");
        }
        Duration lifetime = PkiInitCommand.days(days, spec);
        Authority authority = Authority.load(directory);
        MemberFiles files;
        X509Certificate certificate;
        try {
            files = MemberFiles.of(directory, name);
            Optional<String> ring = Optional.ofNullable(cluster);
            certificate = renew
                    ? files.renew(authority, ring, addresses, Instant.now(), lifetime)
                    : files.issue(authority, ring, addresses, Instant.now(), lifetime, force);
        } catch (IllegalArgumentException e) {
            throw new ParameterException(spec.commandLine(), String.valueOf(e.getMessage()), e);
        }
        print(files, certificate);
        return ExitCode.DONE;
    }

    private void print(MemberFiles files, X509Certificate certificate) throws IOException {
        PrintWriter out = spec.commandLine().getOut();
        Path ca = directory.resolve(Authority.CERTIFICATE_FILE);
        String identity = MemberFiles.identity(certificate);
        Instant expires = certificate.getNotAfter().toInstant();
        if (json) {
            Json.print(
                    out,
                    Json.object()
                            .put("certificate", files.certificate().toString())
                            .put("key", files.key().toString())
                            .put("ca", ca.toString())
                            .put("identity", identity)
                            .put("expires", expires.toString()));
            return;
        }
        out.println("wrote " + files.certificate() + " for " + identity + ", valid until " + expires);
        out.println((renew ? "kept " : "wrote ") + files.key());
        out.println("next: copy both files and " + ca + " to the node, and set [peer] cert, key and ca to them in its"
                + " configuration");
    }
}
