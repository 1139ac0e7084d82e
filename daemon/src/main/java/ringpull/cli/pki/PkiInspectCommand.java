package ringpull.cli.pki;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.Json;
import ringpull.core.pki.CertificateReport;

/** {@code ringpull pki inspect}. */
@Command(
        name = "inspect",
        header = "Show what a certificate contains and whether a node can use it.",
        description = {
            "Prints each certificate in a PEM file: its subject, the node that it identifies, its issuer,"
                    + " how long it is valid, and its two fingerprints. To revoke the certificate, add either"
                    + " fingerprint to the file that [peer] revoked names. The command then checks that the key"
                    + " matches the first certificate and that the certificate chains to a trusted CA.",
            "",
            "Exits with code 3 if a node could not use the certificate, or if it is time to renew it: 14"
                    + " days before it expires, or in the last quarter of its lifetime if that is shorter.",
            "",
            "A node is identified by the URI ringpull://CLUSTER/NODE or spiffe://... in its certificate, or"
                    + " else by its public key."
        },
        footer = {
            "  ringpull pki inspect pki/gpu-1.pem",
            "  ringpull pki inspect --key tls.key --ca ca.crt tls.crt",
            "",
            "Keys of --json: certificates [subject, issuer, authority, identity, cluster, member_id, sha256,"
                    + " key_sha256, valid_from, valid_until], key {file, matches} or null, ca {file, vouches} or null,"
                    + " problems"
        })
public final class PkiInspectCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Parameters(
            paramLabel = "FILE",
            description = "The PEM file of a certificate. It may also contain intermediate certificates.")
    private Path file = Path.of("");

    @Option(
            names = "--key",
            paramLabel = "FILE",
            description = "The PEM file of its private key. Default: the file beside FILE with the same name and"
                    + " the extension .key, if it exists.")
    private @Nullable Path key;

    @Option(
            names = "--ca",
            paramLabel = "FILE",
            description = "The PEM file of the trusted CAs. Default: ca.pem or ca.crt beside FILE, if it exists.")
    private @Nullable Path ca;

    @Option(names = "--json", description = "Print the result as one line of JSON. The keys are listed below.")
    private boolean json;

    @Override
    public Integer call() throws IOException {
        String stem = String.valueOf(file.getFileName()).replaceFirst("\\.[^.]*$", "");
        CertificateReport report = CertificateReport.of(
                file,
                Optional.ofNullable(key).or(() -> CertificateReport.beside(file, stem + ".key")),
                Optional.ofNullable(ca).or(() -> CertificateReport.beside(file, "ca.pem", "ca.crt")),
                Instant.now());
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            Json.print(out, json(report));
        } else {
            print(report, out);
        }
        return report.problems().isEmpty() ? ExitCode.DONE : ExitCode.ACTION_NEEDED;
    }

    private static void print(CertificateReport report, PrintWriter out) {
        for (CertificateReport.Entry entry : report.certificates()) {
            out.println("subject      " + entry.subject() + (entry.authority() ? " (a CA)" : ""));
            if (!entry.identity().isEmpty()) {
                out.println("member       " + entry.identity());
                out.println("member id    " + entry.memberId());
                out.println("cluster      " + (entry.cluster().isEmpty() ? "none" : entry.cluster()));
            }
            out.println("issuer       " + entry.issuer());
            out.println("valid        " + entry.from() + " to " + entry.until());
            out.println("sha256       " + entry.fingerprint());
            out.println("key sha256   " + entry.keyFingerprint());
            out.println();
        }
        out.println("key          " + check(report.key(), "matches", "DOES NOT MATCH"));
        out.println("ca           " + check(report.chain(), "vouches for it", "DOES NOT VOUCH FOR IT"));
        out.println("problems     " + (report.problems().isEmpty() ? "none" : ""));
        report.problems().forEach(problem -> out.println("  - " + problem));
    }

    private static String check(Optional<CertificateReport.Check> check, String good, String bad) {
        return check.map(c -> c.file() + " " + (c.good() ? good : bad))
                .orElse("not checked: no such file beside the certificate");
    }

    private static ObjectNode json(CertificateReport report) {
        ObjectNode json = Json.object();
        ArrayNode certificates = json.putArray("certificates");
        for (CertificateReport.Entry entry : report.certificates()) {
            certificates
                    .addObject()
                    .put("subject", entry.subject())
                    .put("issuer", entry.issuer())
                    .put("authority", entry.authority())
                    .put("identity", entry.identity())
                    .put("cluster", entry.cluster())
                    .put("member_id", entry.memberId())
                    .put("sha256", entry.fingerprint())
                    .put("key_sha256", entry.keyFingerprint())
                    .put("valid_from", entry.from().toString())
                    .put("valid_until", entry.until().toString());
        }
        check(json, "key", "matches", report.key());
        check(json, "ca", "vouches", report.chain());
        ArrayNode problems = json.putArray("problems");
        report.problems().forEach(problems::add);
        return json;
    }

    private static void check(ObjectNode json, String name, String good, Optional<CertificateReport.Check> check) {
        if (check.isPresent()) {
            json.putObject(name)
                    .put("file", check.get().file().toString())
                    .put(good, check.get().good());
        } else {
            json.putNull(name);
        }
    }
}
