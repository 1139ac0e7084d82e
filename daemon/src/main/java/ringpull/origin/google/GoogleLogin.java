package ringpull.origin.google;

import com.google.api.client.http.HttpResponseException;
import com.google.auth.oauth2.AccessToken;
import com.google.auth.oauth2.GoogleCredentials;
import com.google.auth.oauth2.IdentityPoolCredentials;
import com.google.common.base.Throwables;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import ringpull.core.files.FileProblem;
import ringpull.core.files.TextFile;
import ringpull.origin.bucket.BucketLogin;
import ringpull.origin.bucket.CloudHttp;
import ringpull.origin.bucket.PodCredentials;
import ringpull.origin.bucket.Renewing;
import ringpull.origin.bucket.TokenReply;
import ringpull.origin.bucket.TokenServers;

/** Gets access tokens from Google. */
record GoogleLogin(CloudHttp http) {
    private static final String READ_ONLY = "https://www.googleapis.com/auth/devstorage.read_only";
    private static final String PLATFORM = "https://www.googleapis.com/auth/cloud-platform";
    private static final int FILE_BYTES_MAX = 1 << 20;

    /** The library's own search keeps its first result for the life of the process, and probes for a metadata server on every host. */
    Renewing.Issued<BucketLogin> ofHost(Map<String, String> variables) throws IOException {
        String named = variables.getOrDefault("GOOGLE_APPLICATION_CREDENTIALS", "");
        Path ofGcloud = Path.of(
                variables.getOrDefault("CLOUDSDK_CONFIG", variables.getOrDefault("HOME", "") + "/.config/gcloud"),
                "application_default_credentials.json");
        if (!named.isEmpty() || Files.exists(ofGcloud)) {
            return ofFile(named.isEmpty() ? ofGcloud : Path.of(named));
        }
        String host = variables.getOrDefault("GCE_METADATA_HOST", "");
        if (Boolean.parseBoolean(variables.get("NO_GCE_CHECK")) || (host.isEmpty() && !isOnGoogle())) {
            return BucketLogin.anonymous();
        }
        String url = "http://" + (host.isEmpty() ? "metadata.google.internal" : host)
                + "/computeMetadata/v1/instance/service-accounts/default/token";
        return BucketLogin.ofToken(
                TokenReply.of("Google's metadata server", http.getDirectly(url, Map.of("Metadata-Flavor", "Google"))));
    }

    private static boolean isOnGoogle() {
        try {
            return Files.readString(Path.of("/sys/class/dmi/id/product_name")).startsWith("Google");
        } catch (IOException e) {
            return false;
        }
    }

    @SuppressWarnings("deprecation") // it is unsafe only for files from others
    private Renewing.Issued<BucketLogin> ofFile(Path file) throws IOException {
        byte[] json;
        try {
            json = TextFile.read(file, FILE_BYTES_MAX).getBytes(StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new IOException("Google's credentials cannot be read: " + FileProblem.describe(e), e);
        }
        GoogleCredentials credentials;
        try {
            credentials = GoogleCredentials.fromStream(new ByteArrayInputStream(json), () -> new GoogleHttp(http));
        } catch (IOException | RuntimeException e) {
            throw new IOException(file + " has no valid credentials of Google's: create it again", e);
        }
        if (!credentials.getUniverseDomain().equals("googleapis.com")) {
            throw new IOException(file + " is for a universe other than googleapis.com, which is not supported");
        }
        return token(credentials.createScopedRequired() ? credentials.createScoped(READ_ONLY) : credentials);
    }

    Renewing.Issued<BucketLogin> ofPod(TokenServers servers, PodCredentials pod) throws IOException {
        String identity = pod.identity(
                PodCredentials.OWN + "|[\\w.-]+@[\\w.-]+", "pod, or the address of a Google service account");
        String issuer = servers.googleIssuer();
        if (issuer.isEmpty()) {
            throw PodCredentials.notConfigured(
                    "the driver does not know its cluster", "identity.google.cluster or identity.google.provider");
        }
        boolean isFederated = servers.hasGoogleProvider();
        String value = isFederated ? "identity.google.provider" : "identity.google.cluster";
        String ofToken =
                isFederated ? "https://iam.googleapis.com/" + issuer : issuer.split("/", -1)[1] + ".svc.id.goog";
        String ofExchange = isFederated
                ? "//iam.googleapis.com/" + issuer
                : "identitynamespace:" + ofToken + ":https://container.googleapis.com/v1/" + issuer;
        IdentityPoolCredentials.Builder exchange = IdentityPoolCredentials.newBuilder()
                .setHttpTransportFactory(() -> new GoogleHttp(http))
                .setTokenUrl(servers.url("google").orElse("https://sts.googleapis.com/v1/token"))
                .setAudience(ofExchange)
                .setSubjectTokenType("urn:ietf:params:oauth:token-type:jwt")
                .setScopes(List.of(PLATFORM));
        String remedy = "check " + value + " in Ringpull's Helm values";
        if (!identity.equals(PodCredentials.OWN)) {
            exchange.setServiceAccountImpersonationUrl(
                    servers.url("google-iam").orElse("https://iamcredentials.googleapis.com")
                            + "/v1/projects/-/serviceAccounts/" + identity + ":generateAccessToken");
            exchange.setScopes(List.of(READ_ONLY)); // of the second step
            remedy = "give the ServiceAccount roles/iam.workloadIdentityUser for that identity";
        }
        return pod.exchange(
                ofToken,
                value,
                remedy,
                token -> token(exchange.setSubjectTokenSupplier(_ -> token).build()));
    }

    private static Renewing.Issued<BucketLogin> token(GoogleCredentials credentials) throws IOException {
        try {
            AccessToken token = credentials.refreshAccessToken();
            return BucketLogin.ofToken(
                    token.getTokenValue(),
                    Duration.between(
                            Instant.now(),
                            Objects.requireNonNull(token.getExpirationTime(), "the token has no expiry")
                                    .toInstant()));
        } catch (IOException | RuntimeException e) {
            for (Throwable cause : Throwables.getCausalChain(e)) {
                if (cause instanceof GoogleHttp.Unanswered unanswered) {
                    throw unanswered;
                }
            }
            Throwable root = Throwables.getRootCause(e);
            throw TokenReply.refusal(
                    "Google",
                    root instanceof HttpResponseException reply
                            ? reply.getStatusCode() + " " + reply.getContent()
                            : String.valueOf(root.getMessage()));
        }
    }
}
