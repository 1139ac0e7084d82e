package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.OutputStream;
import java.net.URLDecoder;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.Signature;
import java.security.interfaces.RSAPublicKey;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import ringpull.origin.http.HostileServer;

/** The cluster's issuer, and the token servers of Google and Azure. They trust only the ServiceAccount {@code reader}. */
final class CloudTokens implements HostileServer.Handler {
    static final String CLUSTER = "projects/p/locations/l/clusters/c";
    static final String PROVIDER = "projects/1/locations/global/workloadIdentityPools/p/providers/c";
    static final String PROVIDER_AUDIENCE = "https://iam.googleapis.com/" + PROVIDER;
    static final String GOOGLE_ACCOUNT = "reader@p.iam.gserviceaccount.com";
    static final String AZURE_CLIENT = "11111111-2222-3333-4444-555555555555";
    static final String AZURE_AUDIENCE = "api://AzureADTokenExchange";

    /** Google's access tokens that have not expired. */
    final Set<String> valid = ConcurrentHashMap.newKeySet();

    /** Only the tokens that Pods have got in this generation are accepted. */
    final AtomicInteger generation = new AtomicInteger();

    /** Shared, because generating an RSA key takes longer than most tests. */
    private static final KeyPair KEY = newKey();

    private final long nowSeconds = Instant.now().getEpochSecond();

    private static KeyPair newKey() {
        try {
            KeyPairGenerator generator = KeyPairGenerator.getInstance("RSA");
            generator.initialize(2048);
            return generator.generateKeyPair();
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException(e);
        }
    }

    private static String base64(byte[] bytes) {
        return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
    }

    private String jwt(String issuer, String subject, String audience) {
        String claims = "{'iss': '%s', 'sub': '%s', 'aud': '%s', 'iat': %d, 'nbf': %<d, 'exp': %d}"
                .formatted(issuer, subject, audience, nowSeconds - 60, nowSeconds + 3600 + generation.get());
        String signed = base64(json("{'alg': 'RS256', 'kid': 'k'}")) + "." + base64(json(claims));
        try {
            Signature signer = Signature.getInstance("SHA256withRSA");
            signer.initSign(KEY.getPrivate());
            signer.update(signed.getBytes(UTF_8));
            return signed + "." + base64(signer.sign());
        } catch (GeneralSecurityException e) {
            throw new AssertionError(e);
        }
    }

    static byte[] json(String withSingleQuotes) {
        return withSingleQuotes.replace('\'', '"').getBytes(UTF_8);
    }

    /** MinIO's roles have no trust policy, so only the reader's token has their audience. */
    String ofPod(String account, String audience) {
        return jwt("https://cluster.test", account, account.equals("reader") ? audience : "other");
    }

    String forAzure() {
        return jwt("https://sts.windows.net/tenant/", "reader", "https://storage.azure.com");
    }

    private String forGoogle() {
        String token = "ya29." + UUID.randomUUID();
        valid.add(token);
        return token;
    }

    boolean isValid(HostileServer.Request request) {
        return valid.contains(
                request.headers().getOrDefault("authorization", "").replace("Bearer ", ""));
    }

    /** A key file of a Google service account. */
    byte[] keyFile() {
        return json(
                "{'type': 'service_account', 'client_id': '1', 'client_email': '%s', 'private_key_id': 'k', 'private_key': '-----BEGIN PRIVATE KEY-----\\n%s\\n-----END PRIVATE KEY-----'}"
                        .formatted(
                                GOOGLE_ACCOUNT,
                                Base64.getEncoder()
                                        .encodeToString(KEY.getPrivate().getEncoded())));
    }

    @Override
    public void answer(HostileServer.Request request, OutputStream out) throws IOException {
        Optional<String> reply = reply(request);
        // A refusal quotes the request, whose token must still reach no message.
        HostileServer.send(
                out,
                reply.isPresent() ? 200 : 400,
                json(reply.orElse("{'error': 'invalid_grant', 'error_description': 'untrusted: "
                        + request.body().replaceFirst(".*?=eyJ", "eyJ") + "'}")),
                "Content-Type: application/json");
    }

    private Optional<String> reply(HostileServer.Request request) {
        String host = request.headers().getOrDefault("host", "");
        List<String> form = List.of(URLDecoder.decode(request.body(), UTF_8).split("&", -1));
        return switch (host.replaceFirst("^127.*", "") + request.target()) {
            case "/.well-known/openid-configuration" ->
                Optional.of("{'issuer': 'https://cluster.test', 'jwks_uri': 'http://" + host + "/keys'}");
            case "/keys" ->
                Optional.of("{'keys': [{'kty': 'RSA', 'alg': 'RS256', 'kid': 'k', 'e': 'AQAB', 'n': '"
                        + base64(((RSAPublicKey) KEY.getPublic()).getModulus().toByteArray()) + "'}]}");
            case "/computeMetadata/v1/instance/service-accounts/default/token" ->
                oauth("Google".equals(request.headers().get("metadata-flavor")), this::forGoogle);
            case "oauth2.googleapis.com/token" ->
                oauth(
                        form.contains("refresh_token=reader")
                                || form.contains("grant_type=urn:ietf:params:oauth:grant-type:jwt-bearer"),
                        this::forGoogle);
            case "sts.googleapis.com/v1/token" ->
                oauth(
                        isExchange(
                                        form,
                                        "p.svc.id.goog",
                                        "identitynamespace:p.svc.id.goog:https://container.googleapis.com/v1/"
                                                + CLUSTER)
                                || isExchange(form, PROVIDER_AUDIENCE, "//iam.googleapis.com/" + PROVIDER),
                        this::forGoogle);
            case "iamcredentials.googleapis.com/v1/projects/-/serviceAccounts/" + GOOGLE_ACCOUNT
                    + ":generateAccessToken" ->
                Optional.of(request)
                        .filter(this::isValid)
                        .map(_ -> "{'accessToken': '" + forGoogle() + "', 'expireTime': '"
                                + Instant.ofEpochSecond(nowSeconds + 3600) + "'}");
            case "login.microsoftonline.com/tenant/oauth2/v2.0/token" ->
                oauth(
                        form.containsAll(List.of(
                                "grant_type=client_credentials",
                                "client_id=" + AZURE_CLIENT,
                                "scope=https://storage.azure.com/.default",
                                "client_assertion=" + ofPod("reader", AZURE_AUDIENCE),
                                "client_assertion_type=urn:ietf:params:oauth:client-assertion-type:jwt-bearer")),
                        this::forAzure);
            default -> Optional.empty();
        };
    }

    private boolean isExchange(List<String> form, String ofToken, String audience) {
        return form.containsAll(List.of(
                "grant_type=urn:ietf:params:oauth:grant-type:token-exchange",
                "subject_token=" + ofPod("reader", ofToken),
                "subject_token_type=urn:ietf:params:oauth:token-type:jwt",
                "scope=https://www.googleapis.com/auth/cloud-platform",
                "audience=" + audience));
    }

    private static Optional<String> oauth(boolean isTrusted, Supplier<String> token) {
        return isTrusted
                ? Optional.of("{'access_token': '" + token.get()
                        + "', 'expires_in': 3599, 'token_type': 'Bearer', 'issued_token_type':"
                        + " 'urn:ietf:params:oauth:token-type:access_token'}")
                : Optional.empty();
    }
}
