package ringpull.origin.url;

import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.Reference;
import ringpull.core.text.SafeText;
import ringpull.origin.http.HttpUrl;

/**
 * What the daemon needs to download one file.
 *
 * @param bearer a token for Google's or Azure's storage; may be empty
 * @param isPrivate whether the file is private whatever {@code [urls] private} says. A bearer token implies that
 */
public record FileLink(String url, String bearer, boolean isPrivate) {
    public FileLink {
        isPrivate |= !bearer.isEmpty();
    }

    public FileLink(String url) {
        this(url, "", false);
    }

    /**
     * The headers of a request to a bucket.
     *
     * @throws IllegalArgumentException if the token would go to another server than its provider's
     */
    public Map<String, String> headers() {
        HttpUrl target = HttpUrl.typed(url);
        Optional<Reference.Bucket.Provider> provider =
                target.isTls() ? Reference.Bucket.Provider.ofHost(target.hostAndPort()) : Optional.empty();
        Map<String, String> headers = new HashMap<>();
        if (provider.equals(Optional.of(Reference.Bucket.Provider.AZURE))) {
            headers.put("x-ms-version", "2023-11-03"); // the default knows neither tokens nor open ranges
        }
        if (!bearer.isEmpty()) {
            if (provider.isEmpty() || !bearer.matches("\\p{Graph}+")) {
                throw new IllegalArgumentException(
                        "a bearer token must be one word, and is sent only to Google's and Azure's storage");
            }
            headers.put("Authorization", "Bearer " + bearer);
        }
        return headers;
    }

    @Override
    public String toString() {
        return SafeText.redact(url);
    }
}
