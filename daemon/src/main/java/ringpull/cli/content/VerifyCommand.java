package ringpull.cli.content;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.catalog.hub.HubToken;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.cli.common.Text;
import ringpull.core.blob.Reference;
import ringpull.v1.SignatureReply;
import ringpull.v1.SignatureRequest;
import ringpull.v1.VerifyEvent;

/** {@code ringpull verify}. */
@Command(
        name = "verify",
        header = "Verify the blobs on this node's disk, or a signature.",
        description = {
            "Reads blobs from disk and computes their SHA-256 again, on all cores. A damaged blob is no longer"
                    + " offered to other nodes, and its damaged chunks are downloaded again from other nodes or"
                    + " from its"
                    + " registry. The daemon also verifies all blobs slowly in the background: see [store] scrub.",
            "",
            "Interrupting the command stops the verification. Exits with code 1 if a blob is damaged or cannot be"
                    + " read. With --all, exits with code 3 if a blob is gone: it was evicted meanwhile, or its file is"
                    + " missing or has the wrong size.",
            "",
            "With --signature, checks an image or a model against the [[policy]] tables, and prints who has signed it"
                + " or why the check failed. Exits with code 1 if it failed, also in the mode warn, and with code 3 if"
                + " a model has files that its signature does not list."
        },
        footer = {
            "  ringpull verify --all",
            "  ringpull verify --signature registry.example/team/image:tag",
            "  ringpull verify --signature hf://team/model",
            "  ringpull verify sha256:4bc453b53cb3...",
            "",
            "Keys of --json, printed at the end: blobs, bytes, damaged, failed, seconds, hasher, findings [digest,"
                + " size_bytes, state (damaged, failed, gone), damaged_chunks, note]. With --signature: name, version,"
                + " verdict (verified, partial, unsigned, invalid, unavailable), mode, detail"
        })
public final class VerifyCommand extends ControlCommand {
    @ArgGroup(exclusive = true, multiplicity = "1")
    private What what = new What();

    @Option(
            names = "--platform",
            paramLabel = "OS/ARCH",
            description =
                    "With --signature: whose manifest must be signed if an index is not, or all. Default: the daemon's"
                            + " platform.")
    private String platform = "";

    private static final class What {
        @Option(
                names = "--signature",
                paramLabel = "IMAGE|MODEL",
                description = "Verify the signature of an image or a model.")
        private Optional<String> signature = Optional.empty();

        @Option(names = "--all", description = "Verify every complete blob.")
        private boolean all;

        @Parameters(paramLabel = "DIGEST", description = "sha256:<64 hex digits>.")
        private String digest = "";
    }

    @Override
    protected int ask(ControlClient daemon) throws CommandFailed {
        if (what.signature.isPresent()) {
            return signature(daemon, what.signature.get());
        }
        if (!what.all && what.digest.isBlank()) { // the daemon treats an empty digest as all blobs
            throw new CommandFailed(ExitCode.WRONG_USAGE, "the digest is empty; to verify every blob, use --all");
        }
        long start = System.nanoTime();
        List<VerifyEvent.Blob> findings = new ArrayList<>();
        VerifyEvent.Result[] result = {VerifyEvent.Result.getDefaultInstance()};
        daemon.verify(what.all ? "" : what.digest, event -> {
            if (event.hasResult()) {
                result[0] = event.getResult();
            } else {
                onBlob(event.getBlob(), findings);
            }
        });
        double seconds = (System.nanoTime() - start) / 1e9;
        if (result[0].getHasher().isEmpty()) {
            throw new CommandFailed(
                    ExitCode.FAILED, "the daemon ended the verification without a result; run it again");
        }
        long gone = findings.stream()
                .filter(blob -> blob.getState() == VerifyEvent.State.GONE)
                .count();
        if (json()) {
            Json.print(out(), json(result[0], findings, seconds));
        } else {
            print(result[0], gone, seconds);
        }
        if (result[0].getDamaged() + result[0].getFailed() > 0) {
            return ExitCode.FAILED;
        }
        if (gone > 0) {
            throw new CommandFailed(
                    what.all ? ExitCode.ACTION_NEEDED : ExitCode.FAILED,
                    gone + " of " + result[0].getBlobs() + " blobs could not be verified: they were evicted, or their"
                            + " files were missing or had the wrong size. See the daemon's log, and pull them again");
        }
        return ExitCode.DONE;
    }

    private int signature(ControlClient daemon, String name) throws CommandFailed {
        SignatureRequest.Builder request =
                SignatureRequest.newBuilder().setName(name).setPlatform(platform);
        try {
            if (Reference.parseName(name) instanceof Reference.Model) {
                HubToken.ofUser(System.getenv()).ifPresent(request::setHubToken);
            }
        } catch (IOException e) {
            throw new CommandFailed(ExitCode.FAILED, String.valueOf(e.getMessage()));
        }
        SignatureReply reply = logins(System.getenv())
                .resolve(
                        name,
                        (login, hasHelper) -> daemon.signature(request.setDockerConfig(login)
                                .setHasCredentialHelper(hasHelper)
                                .build()));
        if (json()) {
            Json.print(out(), Json.of(reply));
        } else {
            out().println(reply.getName() + " is " + reply.getVersion());
        }
        String verdict = reply.getVerdict() + " (" + reply.getMode() + "): " + reply.getDetail();
        if (!Set.of("verified", "partial").contains(reply.getVerdict())) {
            throw new CommandFailed(ExitCode.FAILED, verdict);
        }
        if (!json()) {
            out().println(verdict);
        }
        return reply.getVerdict().equals("verified") ? ExitCode.DONE : ExitCode.ACTION_NEEDED;
    }

    private void onBlob(VerifyEvent.Blob blob, List<VerifyEvent.Blob> findings) {
        switch (blob.getState()) {
            case RUNNING -> {
                if (!json()) {
                    out().println(blob.getDigest() + "  " + Text.bytes(blob.getVerifiedBytes()) + " of "
                            + Text.bytes(blob.getSizeBytes()));
                }
            }
            case SOUND, UNRECOGNIZED -> {}
            case DAMAGED, FAILED, GONE -> {
                findings.add(blob);
                if (!json()) {
                    out().println(blob.getDigest() + "  " + state(blob) + ": " + blob.getNote());
                }
            }
        }
    }

    private void print(VerifyEvent.Result result, long gone, double seconds) {
        out().println(String.format(
                Locale.ROOT,
                "%d blobs verified, %s sound, in %.1f s (%s)",
                result.getBlobs() - gone,
                Text.bytes(result.getBytes()),
                seconds,
                result.getHasher()));
        if (result.getDamaged() + result.getFailed() > 0) {
            out().println(result.getDamaged() + " damaged, " + result.getFailed() + " unreadable");
        }
    }

    private static String state(VerifyEvent.Blob blob) {
        return blob.getState().name().toLowerCase(Locale.ROOT);
    }

    private static ObjectNode json(VerifyEvent.Result result, List<VerifyEvent.Blob> findings, double seconds) {
        ObjectNode json = Json.of(result).put("seconds", seconds);
        ArrayNode list = json.putArray("findings");
        findings.forEach(blob -> list.add(withoutProgress(blob)));
        return json;
    }

    private static ObjectNode withoutProgress(VerifyEvent.Blob blob) {
        ObjectNode json = Json.of(blob);
        json.remove("verified_bytes");
        return json;
    }
}
