package ringpull.cli.s3;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.net.URI;
import java.net.URL;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.TrustManager;
import ringpull.origin.http.Authorities;
import ringpull.origin.http.Trust;
import software.amazon.awssdk.auth.credentials.AnonymousCredentialsProvider;
import software.amazon.awssdk.auth.credentials.AwsCredentialsProvider;
import software.amazon.awssdk.auth.credentials.DefaultCredentialsProvider;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.regions.providers.DefaultAwsRegionProviderChain;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.S3Configuration;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.presigner.S3Presigner;

/**
 * The objects that an {@code s3://} URL names: one object or, with a trailing slash, a whole folder. Not thread-safe.
 */
public final class S3Objects {
    private static final Pattern URL = Pattern.compile("s3://([A-Za-z0-9._-]{1,255})(?:/(.*))?");
    private static final int OBJECTS_MAX = 100_000;
    private static final int PAGES_MAX = 10_000;
    private static final Duration SIGNATURE_LASTS = Duration.ofHours(12);
    private static final Duration ANSWER_MAX = Duration.ofMinutes(1);

    private final String bucket;
    private final String path;
    private final AwsCredentialsProvider credentials = credentials();
    private final TrustManager[] authorities;
    private long totalBytes;
    private Region region = configuredRegion();

    /** Set for stores other than Amazon's. They use path-style URLs, because few have a host name per bucket. */
    private Optional<URI> endpoint = Optional.empty();

    private S3Objects(String bucket, String path) throws IOException {
        this.bucket = bucket;
        this.path = path;
        this.authorities = authorities();
    }

    /** Trusts the CAs in {@code AWS_CA_BUNDLE}, as the AWS CLI does, or else the host's CAs. */
    private static TrustManager[] authorities() throws IOException {
        String bundle = System.getenv("AWS_CA_BUNDLE");
        try {
            return Trust.managers(
                    Authorities.ofThisHost(bundle == null ? System.getenv() : Map.of("SSL_CERT_FILE", bundle))
                            .certificates());
        } catch (GeneralSecurityException e) {
            throw new IOException("cannot load the trusted CA certificates: " + e.getMessage(), e);
        }
    }

    /** @throws IllegalArgumentException if this is not an {@code s3://} URL */
    public static S3Objects open(String url) throws IOException {
        Matcher parts = URL.matcher(url);
        if (!parts.matches()) {
            throw new IllegalArgumentException(
                    "write s3://bucket/key for a file, or s3://bucket/folder/ for a whole folder");
        }
        S3Objects objects = new S3Objects(parts.group(1), Objects.requireNonNullElse(parts.group(2), ""));
        objects.locate();
        return objects;
    }

    /** Falls back to anonymous access, which works for public buckets. */
    private static AwsCredentialsProvider credentials() {
        DefaultCredentialsProvider usual = DefaultCredentialsProvider.builder().build();
        try {
            usual.resolveCredentials();
            return () -> usual.resolveCredentials(); // wrapped, because a client closes its provider
        } catch (SdkException e) {
            return AnonymousCredentialsProvider.create();
        }
    }

    private boolean isAnonymous() {
        return credentials instanceof AnonymousCredentialsProvider;
    }

    private static Region configuredRegion() {
        String ofCommandLine = System.getenv().getOrDefault("AWS_DEFAULT_REGION", "");
        if (!ofCommandLine.isBlank() && System.getenv("AWS_REGION") == null) {
            return Region.of(ofCommandLine);
        }
        try {
            return new DefaultAwsRegionProviderChain().getRegion();
        } catch (SdkException e) {
            return Region.US_EAST_1;
        }
    }

    /** Finds the bucket's region, which signatures depend on. The store reports it even when it denies access. */
    private void locate() throws IOException {
        try (S3Client unplaced = client()) {
            endpoint = unplaced.serviceClientConfiguration().endpointOverride();
            try (S3Client client = client()) {
                client.headBucket(request -> request.bucket(bucket));
            }
        } catch (S3Exception e) {
            region = e.awsErrorDetails()
                    .sdkHttpResponse()
                    .firstMatchingHeader("x-amz-bucket-region")
                    .filter(name -> !name.isBlank())
                    .map(Region::of)
                    .orElse(region);
        } catch (SdkException e) {
            throw failed(e);
        }
    }

    private S3Client client() {
        return S3Client.builder()
                .credentialsProvider(credentials)
                .region(region)
                .serviceConfiguration(configuration())
                .httpClientBuilder(UrlConnectionHttpClient.builder().tlsTrustManagersProvider(() -> authorities))
                .overrideConfiguration(calls -> calls.apiCallTimeout(ANSWER_MAX))
                .build();
    }

    private S3Configuration configuration() {
        return S3Configuration.builder()
                .pathStyleAccessEnabled(endpoint.isPresent())
                .build();
    }

    /** Returns the keys of the objects; at least one. */
    public List<String> keys() throws IOException {
        try (S3Client client = client()) {
            if (!path.isEmpty() && !path.endsWith("/")) {
                client.headObject(request -> request.bucket(bucket).key(path));
                return List.of(path);
            }
            List<String> keys = list(client);
            if (keys.isEmpty()) {
                throw new FileNotFoundException("there is no file below " + name(path));
            }
            return keys;
        } catch (SdkException e) {
            throw failed(e);
        }
    }

    /** Returns the complete listing or fails. The SDK's paginator stops silently at a truncated page without a token. */
    private List<String> list(S3Client client) throws IOException {
        Map<String, Long> sizes = new LinkedHashMap<>();
        Set<String> tokens = new HashSet<>();
        ListObjectsV2Request.Builder request =
                ListObjectsV2Request.builder().bucket(bucket).prefix(path);
        while (tokens.size() < PAGES_MAX) {
            ListObjectsV2Response page = client.listObjectsV2(request.build());
            page.contents().stream()
                    .filter(object ->
                            object.key().startsWith(path) && !object.key().endsWith("/"))
                    .forEach(object -> sizes.put(object.key(), Objects.requireNonNullElse(object.size(), 0L)));
            if (sizes.size() > OBJECTS_MAX) {
                throw new IOException(
                        name(path) + " has more than " + OBJECTS_MAX + " files: pull its subfolders" + " separately");
            }
            String token = Objects.requireNonNullElse(page.nextContinuationToken(), "");
            if (token.isEmpty() && !Objects.requireNonNullElse(page.isTruncated(), false)) {
                totalBytes = sizes.values().stream().mapToLong(Long::longValue).sum();
                return List.copyOf(sizes.keySet());
            }
            if (token.isEmpty() || !tokens.add(token)) {
                throw new IOException("the listing of " + name(path) + " is incomplete: the store sent no new"
                        + " continuation token. Name smaller folders or single files");
            }
            request.continuationToken(token);
        }
        throw new IOException("the listing of " + name(path) + " has more than " + PAGES_MAX
                + " pages: pull its subfolders" + " separately");
    }

    /** The total size of the objects that {@link #keys} listed; 0 for a single object. */
    public long totalBytes() {
        return totalBytes;
    }

    public String name(String key) {
        return "s3://" + bucket + "/" + key;
    }

    /** Returns the key relative to the named folder or, for a single object, to its parent folder. */
    public String fileName(String key) {
        return key.substring(path.lastIndexOf('/') + 1);
    }

    /** Returns a URL with which anyone can read the object. A signed URL expires after 12 hours. */
    public String url(String key) throws IOException {
        S3Presigner.Builder signing = S3Presigner.builder()
                .credentialsProvider(credentials)
                .region(region)
                .serviceConfiguration(configuration());
        endpoint.ifPresent(signing::endpointOverride);
        try (S3Presigner signer = signing.build();
                S3Client client = client()) {
            return isAnonymous()
                    ? client.utilities()
                            .getUrl(object -> object.bucket(bucket).key(key))
                            .toString()
                    : signer.presignGetObject(request -> request.signatureDuration(SIGNATURE_LASTS)
                                    .getObjectRequest(
                                            object -> object.bucket(bucket).key(key)))
                            .url()
                            .toString();
        } catch (SdkException e) {
            throw failed(e);
        }
    }

    private IOException failed(SdkException e) {
        int status = e instanceof S3Exception refusal ? refusal.statusCode() : 0;
        if (status == 404) {
            return new FileNotFoundException("there is no " + name(path)
                    + (path.endsWith("/") ? "" : "; the name of a folder ends with a slash"));
        }
        if (status < 400 || status > 403) {
            return new IOException(
                    name(path) + ": " + e.rawMessage() + ". Check AWS_ENDPOINT_URL, and the network to it", e);
        }
        String cure = isAnonymous()
                ? "no credentials were found. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE; sudo"
                        + " drops them without -E"
                : "check the credentials, their permissions, and AWS_REGION";
        return new IOException(name(path) + " is refused (" + status + "): " + cure, e);
    }
}
