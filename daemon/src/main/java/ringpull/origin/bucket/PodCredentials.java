package ringpull.origin.bucket;

import java.io.IOException;
import java.util.List;
import java.util.Map;

/**
 * What one of kubelet's calls offers for a bucket.
 *
 * @param account the Pod's ServiceAccount, as {@code NAMESPACE/NAME}
 * @param identity the volume's attribute; may be empty
 * @param tokens kubelet's JSON with the Pod's token for each audience; may be empty
 */
public record PodCredentials(String account, String identity, String tokens, Map<String, String> secrets) {
    /** The value of {@code identity} with which the cloud finds the Pod's rights by itself. */
    public static final String OWN = "pod";

    /** A value of the Secret, without the newline that {@code echo} adds; may be empty. */
    public String secret(String key) {
        return secrets.getOrDefault(key, "").strip();
    }

    /**
     * Fails if the Secret has values, and the login would use none of them.
     *
     * @param keys those with which the provider logs in
     */
    public void requireUsableSecret(List<String> keys) throws IOException {
        boolean isIgnored =
                !identity.isEmpty() || keys.stream().allMatch(key -> secret(key).isEmpty());
        // kubelet may add the Pod's tokens, and an account's name is part of the source.
        if (isIgnored
                && secrets.keySet().stream()
                        .filter(key ->
                                !key.startsWith("csi.storage.k8s.io/") && !key.equals("AZURE_STORAGE_ACCOUNT_NAME"))
                        .anyMatch(key -> !secret(key).isEmpty())) {
            throw new IOException("the Secret in nodePublishSecretRef cannot be used: " + remedy(keys));
        }
    }

    private String remedy(List<String> keys) {
        if (!identity.isEmpty()) {
            return "the volume logs in with its attribute identity, so remove the Secret";
        }
        return keys.isEmpty()
                ? "this cloud takes none. Remove it, and set the attribute identity unless the bucket is public"
                : "give it a value for " + String.join(" and ", keys) + ", or remove it if the bucket is public";
    }

    /** @throws IllegalArgumentException if the attribute has another form */
    public String identity(String form, String expected) {
        if (!identity.matches(form)) {
            throw new IllegalArgumentException("for this bucket, identity must be " + expected);
        }
        return identity;
    }

    /**
     * Exchanges the Pod's token.
     *
     * @param value the chart's value that makes kubelet send it
     * @param remedy for a refusal
     */
    public <T> T exchange(String audience, String value, String remedy, Exchange<T> exchange) throws IOException {
        String token = TokenReply.parse(tokens).path(audience).path("token").asText("");
        if (!token.matches("\\p{Graph}+")) {
            throw notConfigured("kubelet has sent no token for " + audience, value);
        }
        try {
            return exchange.run(token);
        } catch (BucketSession.Refused e) {
            throw new BucketSession.Refused(e.getMessage() + ": " + remedy);
        }
    }

    public interface Exchange<T> {
        T run(String token) throws IOException;
    }

    public static IOException notConfigured(String cause, String value) {
        return new IOException(cause + ": an operator must set " + value + " in Ringpull's Helm values");
    }

    @Override
    public String toString() {
        return "the identity " + identity + " of the ServiceAccount " + account;
    }
}
