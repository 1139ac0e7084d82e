package ringpull.cli.inspect;

import java.util.Map;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.BucketOption;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.NameArgument;
import ringpull.core.blob.Reference;
import ringpull.core.files.PathFilter;
import ringpull.v1.HoldersRequest;
import ringpull.volume.pull.BucketLister;
import ringpull.volume.pull.Listing;
import ringpull.volume.pull.PassedFolder;

/** A command that asks the daemon about a blob, or about the blobs of a name. */
abstract class BlobQueryCommand extends ControlCommand {
    static final String PRIVATE_HELP =
            "An administrator can name a gated model with a token from HF_TOKEN or hf auth login."
                    + " A private image needs docker login, unless a client has pulled it on this node.";

    @Parameters(
            paramLabel = "DIGEST|IMAGE|MODEL|URL",
            description = {
                "A digest: sha256:<64 hex digits>, or the first 12.",
                "An image: [registry/]path[:tag][@digest].",
                "A model: hf://org/model[@revision][/file].",
                "A bucket's folder, such as s3://bucket/folder/, or the URL of a file that a node has pulled."
            })
    private String reference = "";

    @Option(
            names = "--platform",
            paramLabel = "OS/ARCH[/VARIANT]",
            defaultValue = "",
            description =
                    "Which image of a multi-platform index: for example linux/arm64, or all. Default: the daemon's"
                            + " platform.")
    private String platform = "";

    @Mixin
    private BucketOption buckets = new BucketOption();

    private final Map<String, String> environment;

    BlobQueryCommand(Map<String, String> environment) {
        this.environment = environment;
    }

    interface Query<T> {
        T send(HoldersRequest request) throws CommandFailed;
    }

    /** The argument, as the user has typed it. */
    final String reference() {
        return reference;
    }

    private HoldersRequest request(ControlClient daemon) throws CommandFailed {
        String name = NameArgument.of(reference);
        NameArgument.refuseShared(reference);
        HoldersRequest.Builder request =
                HoldersRequest.newBuilder().setReference(name).setPlatform(platform);
        if (!daemon.isAdministrator()) {
            return request.build();
        }
        try {
            switch (Reference.parseName(name)) {
                case Reference.Model _ -> request.setHubToken(hubToken(environment));
                case Reference.Bucket objects -> request.setReference(describe(daemon, objects));
                default -> {}
            }
        } catch (IllegalArgumentException e) {
            // The daemon explains what is wrong with the name.
        }
        return request.build();
    }

    /** Returns the name to ask about. The ring knows the last version of a single public file, so the bucket is optional for that. */
    private String describe(ControlClient daemon, Reference.Bucket objects) throws CommandFailed {
        if (!objects.isFolder()) {
            try {
                var _ = daemon.holders(objects.text(), "");
                return objects.text();
            } catch (CommandFailed e) {
                if (e.exitCode() != ExitCode.NOT_FOUND) {
                    throw e;
                }
            }
        }
        try (BucketLister lister = buckets.lister(environment)) {
            Listing listing = lister.list(objects, PathFilter.ALL);
            new PassedFolder(listing).describeTo(daemon);
            return listing.name();
        }
    }

    final <T> T query(ControlClient daemon, Query<T> query) throws CommandFailed {
        try {
            HoldersRequest request = request(daemon);
            return daemon.isAdministrator()
                    ? logins(environment)
                            .resolve(
                                    request.getReference(),
                                    (login, hasHelper) -> query.send(request.toBuilder()
                                            .setDockerConfig(login)
                                            .setHasCredentialHelper(hasHelper)
                                            .build()))
                    : query.send(request);
        } catch (CommandFailed e) {
            throw e.with(NameArgument.hint(daemon, reference));
        }
    }
}
