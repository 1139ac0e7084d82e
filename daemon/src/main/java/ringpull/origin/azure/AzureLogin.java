package ringpull.origin.azure;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.core.files.FileProblem;
import ringpull.core.files.TextFile;
import ringpull.core.limits.Subprocess;
import ringpull.origin.bucket.BucketLogin;
import ringpull.origin.bucket.CloudHttp;
import ringpull.origin.bucket.PodCredentials;
import ringpull.origin.bucket.Renewing;
import ringpull.origin.bucket.TokenReply;
import ringpull.origin.bucket.TokenServers;
import ringpull.origin.http.HttpBody;
import ringpull.origin.url.StoreError;

/** Finds a shared access signature, or gets an access token from Microsoft Entra ID. */
record AzureLogin(CloudHttp http) {
    static final String SAS = "AZURE_STORAGE_SAS_TOKEN";

    private static final String AUTHORITY = "https://login.microsoftonline.com";
    private static final String RESOURCE = "https://storage.azure.com/";
    private static final String VALUE = "identity.azure.tenant";
    private static final int TOKEN_BYTES_MAX = 64 << 10;
    private static final Duration PROGRAM_TIMEOUT = Duration.ofMinutes(1);

    Renewing.Issued<BucketLogin> ofHost(Map<String, String> variables) throws IOException {
        if (!variables.getOrDefault(SAS, "").isBlank()) {
            return signature(variables.getOrDefault(SAS, ""));
        }
        String file = variables.getOrDefault("AZURE_FEDERATED_TOKEN_FILE", "");
        if (file.isEmpty()) {
            return ofCommandLine(variables);
        }
        String tenant = variables.getOrDefault("AZURE_TENANT_ID", "");
        String client = variables.getOrDefault("AZURE_CLIENT_ID", "");
        if (tenant.isEmpty() || client.isEmpty()) {
            throw new IOException("AZURE_FEDERATED_TOKEN_FILE needs AZURE_TENANT_ID and AZURE_CLIENT_ID");
        }
        String token;
        try {
            token = TextFile.read(Path.of(file), TOKEN_BYTES_MAX).strip();
        } catch (IOException e) {
            throw new IOException("AZURE_FEDERATED_TOKEN_FILE cannot be read: " + FileProblem.describe(e), e);
        }
        return exchange(variables.getOrDefault("AZURE_AUTHORITY_HOST", AUTHORITY), tenant, client, token);
    }

    Renewing.Issued<BucketLogin> ofPod(TokenServers servers, PodCredentials pod) throws IOException {
        if (pod.identity().isEmpty()) {
            return signature(pod.secret(SAS));
        }
        String client = pod.identity("[\\p{XDigit}-]{32,36}", "the client ID of a managed identity or an application");
        if (servers.azureTenant().isEmpty()) {
            throw PodCredentials.notConfigured("the driver does not know its tenant", VALUE);
        }
        return pod.exchange(
                "api://AzureADTokenExchange",
                VALUE,
                "give that identity a federated credential for the ServiceAccount",
                token -> exchange(servers.url("azure").orElse(AUTHORITY), servers.azureTenant(), client, token));
    }

    /** It has no lifetime, so each request takes the newest. It may be empty. */
    private static Renewing.Issued<BucketLogin> signature(String text) throws IOException {
        // The portal shows it with a question mark, and az prints it in quotes.
        String query = text.strip().replaceAll("^\"?\\??|\"$", "");
        if (!query.matches("|(?=(.*&)?sig=)[\\p{Graph}&&[^#?]]+")) {
            throw new IOException(SAS + " must be the query of a signed URL, as in sp=rl&se=…&sig=…");
        }
        return new Renewing.Issued<>(new BucketLogin("", query, ""), Duration.ZERO);
    }

    private Renewing.Issued<BucketLogin> exchange(String authority, String tenant, String client, String token)
            throws IOException {
        String form = "grant_type=client_credentials&client_id=" + CloudHttp.escape(client)
                + "&scope=" + CloudHttp.escape(RESOURCE + ".default")
                + "&client_assertion_type=" + CloudHttp.escape("urn:ietf:params:oauth:client-assertion-type:jwt-bearer")
                + "&client_assertion=" + CloudHttp.escape(token);
        String url = authority.replaceFirst("/+$", "") + "/" + CloudHttp.escape(tenant) + "/oauth2/v2.0/token";
        return BucketLogin.ofToken(TokenReply.of(
                "Microsoft Entra ID", http.send("POST", url, Map.of(), Optional.of(HttpBody.form(form)))));
    }

    private static Renewing.Issued<BucketLogin> ofCommandLine(Map<String, String> variables) throws IOException {
        Optional<Path> program = Subprocess.find("az", variables);
        if (program.isEmpty()) {
            return BucketLogin.anonymous();
        }
        Subprocess.Result result = Subprocess.run(
                List.of(
                        program.get().toString(),
                        "account",
                        "get-access-token",
                        "--resource",
                        RESOURCE,
                        "--output",
                        "json"),
                variables,
                "",
                TOKEN_BYTES_MAX,
                PROGRAM_TIMEOUT);
        if (result.exitCode() != 0) {
            throw new IOException(
                    "az has no token (" + StoreError.quote(result.errors()) + "). Run az login, or set " + SAS);
        }
        TokenReply reply = new TokenReply("az", result.output());
        // Versions before 2.54 state only a local time. A token from az is valid for at least five minutes.
        return BucketLogin.ofToken(
                reply.text("accessToken"),
                reply.number("expires_on")
                        .map(end -> Duration.between(Instant.now(), Instant.ofEpochSecond(end)))
                        .orElse(Duration.ofMinutes(5)));
    }
}
