package ringpull.origin.bucket;

import java.util.Map;
import java.util.Optional;

/**
 * Where the tokens of Pods are exchanged. Only the operator decides that. Each text may be empty.
 *
 * @param googleIssuer the resource name under which Google knows the cluster: that of a GKE cluster, or of a workload identity provider
 * @param urls in place of the clouds' own, by kind
 */
public record TokenServers(String awsRegion, String googleIssuer, String azureTenant, Map<String, String> urls) {
    private static final String GOOGLE_PROVIDER =
            "projects/\\d+/locations/global/workloadIdentityPools/[a-z0-9-]+/providers/[a-z0-9-]+";

    public static final TokenServers STANDARD = new TokenServers("", "", "", Map.of());

    /** @throws IllegalArgumentException with the option of {@code ringpull csi} that is malformed */
    public TokenServers {
        check(awsRegion, "[a-z0-9-]*", "--aws-region takes a region such as eu-west-1");
        check(
                googleIssuer,
                "|projects/[\\w.:-]+/locations/[\\w-]+/clusters/[\\w-]+|" + GOOGLE_PROVIDER,
                "--gke-cluster takes projects/PROJECT/locations/LOCATION/clusters/NAME, and --google-provider"
                        + " projects/NUMBER/locations/global/workloadIdentityPools/POOL/providers/PROVIDER");
        check(azureTenant, "[\\w.-]*", "--azure-tenant takes the tenant's ID");
        urls.forEach((kind, url) -> check(
                kind + "=" + url,
                "((aws|eks|azure)=https?|google(-iam)?=https)://[\\w.:\\[\\]-]+(/[\\w./-]*)?",
                "--token-server takes aws, eks, azure, google or google-iam, then = and a URL. Google's need https"));
    }

    private static void check(String value, String form, String expected) {
        if (!value.matches(form)) {
            throw new IllegalArgumentException(expected + ", not " + value);
        }
    }

    public boolean hasGoogleProvider() {
        return googleIssuer.matches(GOOGLE_PROVIDER);
    }

    /** Has no final slash. */
    public Optional<String> url(String kind) {
        return Optional.ofNullable(urls.get(kind)).map(url -> url.replaceFirst("/+$", ""));
    }
}
