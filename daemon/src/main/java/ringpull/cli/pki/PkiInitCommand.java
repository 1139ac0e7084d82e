package ringpull.cli.pki;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.Json;
import ringpull.core.files.WholeFile;
import ringpull.core.pki.Authority;

/** {@code ringpull pki init}. */
@Command(
        name = "init",
        header = "Create a certificate authority for a ring.",
        description = {
            "Writes two files. ca.pem is the CA certificate (mode 0644); copy it to every node. ca.key is the CA's"
                    + " P-256 private key (mode 0600); keep it off the nodes."
        },
        footer = {
            "  ringpull pki init --cluster lab --dir pki",
            "",
            "Keys of --json: certificate, key, cluster, expires"
        })
public final class PkiInitCommand implements Callable<Integer> {
    static final int DAYS_MAX = 36_500;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Option(
            names = "--cluster",
            paramLabel = "NAME",
            defaultValue = "default",
            description = "The name of the ring, as in [ring] cluster in the nodes' configuration. Default:"
                    + " ${DEFAULT-VALUE}.")
    private String cluster = "default";

    @Option(
            names = "--dir",
            paramLabel = "DIRECTORY",
            defaultValue = ".",
            description =
                    "Where to write the files. A new directory gets mode 0700. Default: the current" + " directory.")
    private Path directory = Path.of(".");

    @Option(
            names = "--days",
            paramLabel = "DAYS",
            defaultValue = "3650",
            description = "How many days the CA is valid. The certificates that it issues expire no later. Default:"
                    + " ${DEFAULT-VALUE}.")
    private int days = 3650;

    @Option(
            names = "--force",
            description = "Replace ca.pem and ca.key. Nodes with the new ca.pem do not trust certificates issued by"
                    + " the old CA. To rotate the CA without downtime, first put both ca.pem files"
                    + " into one file on every node.")
    private boolean force;

    @Option(names = "--json", description = "Print the result as one line of JSON. The keys are listed below.")
    private boolean json;

    @Override
    public Integer call() throws IOException {
        Authority authority;
        try {
            authority = Authority.create(cluster, Instant.now(), days(days, spec));
        } catch (IllegalArgumentException e) {
            throw new ParameterException(spec.commandLine(), "--cluster: " + e.getMessage(), e);
        }
        if (!Files.isDirectory(directory)) {
            WholeFile.createDirectories(
                    directory, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        }
        authority.write(directory, force);

        Path certificate = directory.resolve(Authority.CERTIFICATE_FILE);
        Path key = directory.resolve(Authority.KEY_FILE);
        Instant expires = authority.certificate().getNotAfter().toInstant();
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            Json.print(
                    out,
                    Json.object()
                            .put("certificate", certificate.toString())
                            .put("key", key.toString())
                            .put("cluster", cluster)
                            .put("expires", expires.toString()));
        } else {
            out.println("wrote " + certificate + ", valid until " + expires + "; copy it to every node");
            out.println("wrote " + key + "; keep it off the nodes: anyone with this key can add nodes to the ring");
            out.println("next, for each node: ringpull pki issue --dir " + directory + " --name NODE");
        }
        return ExitCode.DONE;
    }

    static Duration days(int days, CommandSpec spec) {
        if (days < 1 || days > DAYS_MAX) {
            throw new ParameterException(spec.commandLine(), "--days must be from 1 to " + DAYS_MAX);
        }
        return Duration.ofDays(days);
    }
}
