package ringpull.origin.oci;

import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.blob.Repository;
import ringpull.origin.OriginException;
import ringpull.origin.RegistryLists;
import ringpull.origin.http.ContentEncoding;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.HttpAnswer;
import ringpull.origin.http.HttpEndpoint.Purpose;

/** Reads a page of one of a registry's lists from one endpoint. */
final class RegistryPage {
    /** As for a manifest. A longer list is left to clients that ask the registry itself. */
    private static final int BYTES_MAX = 4 << 20;

    private static final Map<String, String> HEADERS =
            Map.of("Accept", "application/vnd.oci.image.index.v1+json, application/json");

    private static final Pattern NEXT = Pattern.compile("<([^>]*)>[^<]*;\\s*rel=\"?next\"?", Pattern.CASE_INSENSITIVE);

    private static final Pattern PRINTABLE = Pattern.compile("[ -~]{1,2000}");

    private RegistryPage() {}

    static RegistryLists.Page read(RegistryEndpoint endpoint, Repository repository, String list)
            throws OriginException, InterruptedException {
        Map<String, String> headers = list.startsWith("manifests/") ? RegistryClient.MANIFEST_HEADERS : HEADERS;
        try (EndpointAnswer reached = endpoint.ask("GET", repository, list, headers, Purpose.ANSWER)) {
            HttpAnswer answer = reached.answer();
            if (answer.status() != 200) {
                answer.discard();
                throw reached.failure();
            }
            byte[] body = answer.body(BYTES_MAX);
            return new RegistryLists.Page(
                    ContentEncoding.undo(body, BYTES_MAX).orElse(body),
                    answer.mediaType().orElse("application/json"),
                    next(answer),
                    answer.header("OCI-Filters-Applied").filter(RegistryPage::isPrintable));
        }
    }

    /** The query of the link to the next page. The rest of the link is known already. */
    static Optional<String> next(HttpAnswer answer) throws OriginException.Malformed {
        Matcher link = NEXT.matcher(String.join(", ", answer.headers("Link").toList()));
        if (!link.find()) {
            return Optional.empty();
        }
        String url = link.group(1);
        String query = url.substring(url.indexOf('?') + 1);
        if (query.equals(url) || !isPrintable(query)) {
            throw answer.malformed("a link to a next page that cannot be followed");
        }
        return Optional.of(query);
    }

    private static boolean isPrintable(String text) {
        return PRINTABLE.matcher(text).matches();
    }
}
