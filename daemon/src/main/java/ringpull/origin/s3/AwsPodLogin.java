package ringpull.origin.s3;

import com.google.common.base.Ascii;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.Stream;
import ringpull.origin.bucket.BucketStore;
import ringpull.origin.bucket.CloudHttp;
import ringpull.origin.bucket.PodCredentials;
import ringpull.origin.bucket.Renewing;
import ringpull.origin.bucket.TokenReply;
import ringpull.origin.bucket.TokenServers;
import software.amazon.awssdk.auth.credentials.AnonymousCredentialsProvider;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.AwsCredentials;
import software.amazon.awssdk.auth.credentials.AwsCredentialsProvider;
import software.amazon.awssdk.auth.credentials.AwsSessionCredentials;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.profiles.ProfileFile;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.sts.StsClient;
import software.amazon.awssdk.services.sts.model.Credentials;

/** A Pod's keys: from its volume's Secret, or for its token by IRSA or EKS Pod Identity. Thread-safe. */
final class AwsPodLogin {
    private static final String VALUE = "identity.aws.enabled";
    private static final String AGENT = "http://169.254.170.23/v1/credentials";

    private final TokenServers servers;
    private final Supplier<PodCredentials> pod;
    private final AwsHttp http;
    private final Renewing<AwsCredentials> keys = new Renewing<>(this::issue, InstantSource.system());

    /** @param pod gives the newest credentials that kubelet has sent */
    AwsPodLogin(TokenServers servers, Supplier<PodCredentials> pod, AwsHttp http) {
        this.servers = servers;
        this.pod = pod;
        this.http = http;
    }

    boolean hasIdentity() {
        return !pod.get().identity().isEmpty();
    }

    String problem() {
        return keys.problem();
    }

    /** It throws {@link UncheckedIOException}. */
    AwsCredentialsProvider provider() {
        if (!hasIdentity()
                && (pod.get().secret("AWS_ACCESS_KEY_ID") + pod.get().secret("AWS_SECRET_ACCESS_KEY")).isEmpty()) {
            return AnonymousCredentialsProvider.create();
        }
        return () -> {
            try {
                return keys.get();
            } catch (IOException e) {
                throw new UncheckedIOException(e.getMessage(), e);
            }
        };
    }

    BucketStore.Renewal renewal() throws IOException {
        if (!hasIdentity()) {
            return () -> {};
        }
        AwsCredentials used = keys.get();
        return () -> keys.refused(used);
    }

    private Renewing.Issued<AwsCredentials> issue() throws IOException {
        PodCredentials now = pod.get();
        if (!hasIdentity()) {
            return new Renewing.Issued<>(ofSecret(now), Duration.ZERO);
        }
        String identity = now.identity(PodCredentials.OWN + "|arn:.+", "a role's ARN, or pod for EKS Pod Identity");
        return identity.equals(PodCredentials.OWN)
                ? now.exchange(
                        "pods.eks.amazonaws.com",
                        VALUE,
                        "create a Pod Identity association for the ServiceAccount",
                        this::askAgent)
                : now.exchange(
                        "sts.amazonaws.com",
                        VALUE,
                        "add the ServiceAccount to the role's trust policy",
                        token -> assumeRole(now, token));
    }

    private static AwsCredentials ofSecret(PodCredentials pod) {
        String id = pod.secret("AWS_ACCESS_KEY_ID");
        String key = pod.secret("AWS_SECRET_ACCESS_KEY");
        String token = pod.secret("AWS_SESSION_TOKEN");
        if (id.isEmpty() || key.isEmpty()) {
            throw new IllegalArgumentException("the Secret needs both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
        }
        return token.isEmpty() ? AwsBasicCredentials.create(id, key) : AwsSessionCredentials.create(id, key, token);
    }

    /** The volume's region must not choose the server. */
    private Renewing.Issued<AwsCredentials> assumeRole(PodCredentials now, String token) throws IOException {
        String session = Ascii.truncate("ringpull." + now.account().replaceAll("[^\\w.-]", "."), 64, "");
        try (StsClient sts = StsClient.builder()
                .applyMutation(builder -> servers.url("aws").map(URI::create).ifPresent(builder::endpointOverride))
                .region(servers.awsRegion().isEmpty() ? Region.US_EAST_1 : Region.of(servers.awsRegion()))
                .credentialsProvider(AnonymousCredentialsProvider.create())
                .httpClient(http)
                .overrideConfiguration(calls ->
                        calls.defaultProfileFile(ProfileFile.aggregator().build()))
                .build()) {
            Credentials issued = sts.assumeRoleWithWebIdentity(request -> request.roleArn(now.identity())
                            .roleSessionName(session)
                            .webIdentityToken(token))
                    .credentials();
            if (issued == null
                    || Stream.of(
                                    issued.accessKeyId(),
                                    issued.secretAccessKey(),
                                    issued.sessionToken(),
                                    issued.expiration())
                            .anyMatch(Objects::isNull)) {
                throw new IOException("the answer of STS has no credentials");
            }
            return until(
                    issued.expiration(),
                    AwsSessionCredentials.create(
                            issued.accessKeyId(), issued.secretAccessKey(), issued.sessionToken()));
        } catch (SdkException e) {
            throw S3Errors.isRefusal(e)
                    ? TokenReply.refusal("STS", S3Errors.describe(e))
                    : new IOException("STS has failed: " + S3Errors.describe(e)
                            + ". Check identity.aws.region in Ringpull's Helm values");
        }
    }

    /** The SDK takes this token only from the settings of the whole process. */
    private Renewing.Issued<AwsCredentials> askAgent(String token) throws IOException {
        String name = "the EKS Pod Identity Agent";
        CloudHttp.Reply answer;
        try {
            answer = http.plain().getDirectly(servers.url("eks").orElse(AGENT), Map.of("Authorization", token));
        } catch (IOException e) {
            throw new IOException(e.getMessage() + ". Check that " + name + " runs on this node", e);
        }
        TokenReply reply = TokenReply.of(name, answer);
        try {
            return until(
                    Instant.parse(reply.text("Expiration")),
                    AwsSessionCredentials.create(
                            reply.text("AccessKeyId"), reply.text("SecretAccessKey"), reply.text("Token")));
        } catch (DateTimeException e) {
            throw new IOException("the answer of " + name + " has a malformed Expiration", e);
        }
    }

    private static Renewing.Issued<AwsCredentials> until(Instant expiry, AwsCredentials keys) {
        return new Renewing.Issued<>(keys, Duration.between(Instant.now(), expiry));
    }
}
