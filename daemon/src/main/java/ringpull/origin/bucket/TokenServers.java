package ringpull.origin.bucket;

import java.util.Map;
import java.util.Optional;

/**
 * Where the tokens of Pods are exchanged. Only the operator decides that. Each text may be empty.
 *
 * @param gkeCluster {@code projects/PROJECT/locations/LOCATION/clusters/NAME}
 * @param urls in place of the clouds' own, by kind
 */
public record TokenServers(String awsRegion, String gkeCluster, String azureTenant, Map<String, String> urls) {
    public static final TokenServers STANDARD = new TokenServers("", "", "", Map.of());

    /** @throws IllegalArgumentException with the option of {@code ringpull csi} that is malformed */
    public TokenServers {
        check(awsRegion, "[a-z0-9-]*", "--aws-region takes a region such as eu-west-1");
        check(
                gkeCluster,
                "(projects/[\\w.:-]+/locations/[\\w-]+/clusters/[\\w-]+)?",
                "--gke-cluster takes projects/PROJECT/locations/LOCATION/clusters/NAME");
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

    /** Has no final slash. */
    public Optional<String> url(String kind) {
        return Optional.ofNullable(urls.get(kind)).map(url -> url.replaceFirst("/+$", ""));
    }
}
