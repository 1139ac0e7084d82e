package ringpull.origin.s3;

import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Function;
import ringpull.origin.bucket.CloudHttp;
import software.amazon.awssdk.awscore.AwsRequestOverrideConfiguration;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.profiles.ProfileFile;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.regions.providers.DefaultAwsRegionProviderChain;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.S3Configuration;
import software.amazon.awssdk.services.s3.model.GetObjectRequest;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.presigner.S3Presigner;

/** Reaches one bucket: finds its region and addressing style, sends requests, and signs URLs. Thread-safe after the first call. */
final class S3Bucket {
    private static final Duration SIGNATURE_LASTS = Duration.ofHours(12);

    private final S3Session session;
    private final String name;
    private final String style;

    /** Set for stores other than Amazon's. */
    private final Optional<URI> endpoint;

    private Region region;
    private boolean isInPath;
    private boolean isLocated;
    private S3Client client;
    private S3Presigner signer;

    S3Bucket(S3Session session, String name) {
        this.session = session;
        this.name = name;
        style = AwsProfiles.addressingStyle(session.profiles());
        region = session.account()
                .map(tenant -> tenant.region().map(Region::of).orElse(Region.US_EAST_1))
                .orElseGet(() -> configuredRegion(session.profiles()));
        client = newClient();
        endpoint = client.serviceClientConfiguration().endpointOverride();
        // Few other stores have a host name for each bucket.
        isInPath = style.equals("path") || (!style.equals("virtual") && endpoint.isPresent());
        client = newClient();
        signer = newSigner();
    }

    private static Region configuredRegion(ProfileFile profiles) {
        String ofCommandLine = System.getenv().getOrDefault("AWS_DEFAULT_REGION", "");
        if (!ofCommandLine.isBlank() && System.getenv("AWS_REGION") == null) {
            return Region.of(ofCommandLine);
        }
        try {
            return DefaultAwsRegionProviderChain.builder()
                    .profileFile(() -> profiles)
                    .build()
                    .getRegion();
        } catch (SdkException e) {
            return Region.US_EAST_1;
        }
    }

    private S3Client newClient() {
        return S3Client.builder()
                .applyMutation(builder ->
                        session.account().flatMap(S3Session.Account::endpoint).ifPresent(builder::endpointOverride))
                .credentialsProvider(session.credentials())
                .region(region)
                .serviceConfiguration(configuration())
                .httpClient(session.http())
                .overrideConfiguration(calls ->
                        calls.defaultProfileFile(session.profiles()).retryStrategy(retries -> retries.maxAttempts(1)))
                .build();
    }

    private S3Presigner newSigner() {
        S3Presigner.Builder signing = S3Presigner.builder()
                .credentialsProvider(session.credentials())
                .region(region)
                .serviceConfiguration(configuration());
        endpoint.ifPresent(signing::endpointOverride);
        return signing.build();
    }

    private S3Configuration configuration() {
        return S3Configuration.builder().pathStyleAccessEnabled(isInPath).build();
    }

    /** Before the first request, this finds the settings that the store accepts. */
    <T> T send(Function<S3Client, T> request) throws InterruptedException {
        if (isLocated) {
            return call(request);
        }
        isLocated = true;
        return first(request);
    }

    private <T> T first(Function<S3Client, T> request) throws InterruptedException {
        locate();
        try {
            return call(request);
        } catch (S3Exception e) {
            if (!isInPath || style.equals("path") || !S3Errors.needsVirtualHost(e)) {
                throw e;
            }
            isInPath = false;
            reconfigure();
            return first(request);
        }
    }

    /** Finds the bucket's region, which signatures depend on. The store reports it even when it denies access. */
    private void locate() throws InterruptedException {
        try {
            var _ = call(s3 -> s3.headBucket(request -> request.bucket(name)));
        } catch (S3Exception e) {
            region = e.awsErrorDetails()
                    .sdkHttpResponse()
                    .firstMatchingHeader("x-amz-bucket-region")
                    .filter(found -> !found.isBlank())
                    .map(Region::of)
                    .orElse(region);
            reconfigure();
        }
    }

    private void reconfigure() {
        client = newClient();
        signer = newSigner();
    }

    /** Sends a request, and repeats it like one to any other store. The SDK's own retries are off. */
    private <T> T call(Function<S3Client, T> request) throws InterruptedException {
        return session.httpEnvironment().retry(() -> request.apply(client), failure -> switch (failure) {
            case S3Exception e
            when S3Errors.mayPass(e) ->
                Optional.of(CloudHttp.temporary(
                        e.statusCode(),
                        e.awsErrorDetails()
                                .sdkHttpResponse()
                                .firstMatchingHeader("Retry-After")
                                .orElse("")));
            case SdkClientException e when e.getCause() instanceof IOException -> Optional.of(CloudHttp.FAULT);
            default -> Optional.empty();
        });
    }

    /** Returns a URL with which anyone can read the object. */
    String url(String key) {
        if (session.login().isAnonymous()) {
            return CloudHttp.keepingDots(client.utilities()
                    .getUrl(object -> object.bucket(name).key(key))
                    .toString());
        }
        GetObjectRequest.Builder request =
                GetObjectRequest.builder().bucket(name).key(key);
        // In the query, because the daemon sends no signed header.
        session.payer()
                .ifPresent(payer -> request.overrideConfiguration(AwsRequestOverrideConfiguration.builder()
                        .putRawQueryParameter("x-amz-request-payer", payer)
                        .build()));
        return CloudHttp.keepingDots(signer.presignGetObject(
                        signing -> signing.signatureDuration(SIGNATURE_LASTS).getObjectRequest(request.build()))
                .url()
                .toString());
    }
}
