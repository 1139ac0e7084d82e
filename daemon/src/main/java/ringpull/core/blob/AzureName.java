package ringpull.core.blob;

import com.google.common.net.UrlEscapers;
import java.net.URL;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A blob or a folder in Azure, in the spellings of KServe, Ray and vLLM.
 *
 * @param key not percent-encoded
 */
record AzureName(String host, String container, String key) {
    private static final String HOST =
            "(?i:[a-z0-9-]{3,40}\\.(?:%1$s\\.core\\.windows\\.net|z\\d{1,3}\\.%1$s\\.storage\\.azure\\.net))";
    private static final Pattern BLOB_HOST = Pattern.compile(HOST.formatted("blob"));
    private static final String CONTAINER = "(?<container>\\$?[a-z0-9-]{1,63})";

    /** With a query, it is the signed URL of one file. */
    private static final Pattern URL =
            Pattern.compile("https://(?<host>" + BLOB_HOST + ")/" + CONTAINER + "(?:/|\\z)(?<key>[^?#]*)");

    private static final Pattern WITH_CONTAINER_FIRST = Pattern.compile("(?s)(?:az|azure|abfss?)://" + CONTAINER
            + "(?:@(?<host>" + HOST.formatted("(?:blob|dfs)") + "))?(?:/|\\z)(?<key>.*)");

    static boolean isHost(String host) {
        return BLOB_HOST.matcher(host).matches();
    }

    static Optional<AzureName> parse(String text) {
        Matcher url = URL.matcher(text);
        if (!url.matches()) {
            return withAccount(text, Map.of());
        }
        String escaped =
                url.group("key").replaceAll("%(?!\\p{XDigit}{2})", "%25").replace("+", "%2B");
        return Optional.of(new AzureName(
                url.group("host").toLowerCase(Locale.ROOT),
                url.group("container"),
                URLDecoder.decode(escaped, StandardCharsets.UTF_8)));
    }

    static Optional<AzureName> withAccount(String text, Map<String, String> variables) {
        Matcher name = WITH_CONTAINER_FIRST.matcher(text);
        if (!name.matches()) {
            return Optional.empty();
        }
        String account = variables.getOrDefault(
                "AZURE_STORAGE_ACCOUNT_NAME", variables.getOrDefault("AZURE_STORAGE_ACCOUNT", ""));
        return Optional.of(Objects.requireNonNullElse(name.group("host"), account.strip() + ".blob.core.windows.net"))
                .map(host -> host.toLowerCase(Locale.ROOT).replace(".dfs.", ".blob."))
                .filter(AzureName::isHost)
                .map(host -> new AzureName(host, name.group("container"), name.group("key")));
    }

    static AzureName of(String text) {
        return parse(text)
                .orElseThrow(() -> new IllegalArgumentException(
                        "write https://ACCOUNT.blob.core.windows.net/CONTAINER/PATH, or az://CONTAINER/PATH"
                                + " with the account in AZURE_STORAGE_ACCOUNT_NAME"));
    }

    AzureName withKey(String other) {
        return new AzureName(host, container, other);
    }

    Reference.Bucket bucket() {
        return new Reference.Bucket("https://" + host + "/" + container + "/"
                + UrlEscapers.urlPathSegmentEscaper().escape(key).replace("%2F", "/"));
    }
}
