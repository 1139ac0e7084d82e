package ringpull.cli.common;

import java.util.Map;
import java.util.Optional;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.origin.cloud.BucketProviders;
import ringpull.volume.pull.BucketLister;

/** The option for the names of buckets. */
public final class BucketOption {
    @Option(
            names = "--request-payer",
            paramLabel = "requester",
            description = "Agree to pay for the requests to an S3 bucket that requires it.")
    private Optional<String> payer = Optional.empty();

    /** Uses the caller's own settings and credentials. */
    public BucketLister lister(Map<String, String> environment) {
        return new BucketLister(environment, provider -> {
            if (payer.filter(name -> !name.equals("requester")).isPresent()) {
                throw new CommandFailed(ExitCode.WRONG_USAGE, "--request-payer takes only the value requester");
            }
            return BucketProviders.ofHost(provider, environment, payer.isPresent());
        });
    }
}
