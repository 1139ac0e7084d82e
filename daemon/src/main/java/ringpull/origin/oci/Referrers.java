package ringpull.origin.oci;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.blob.Digest;
import ringpull.core.text.Mapper;
import ringpull.origin.Origin.TagAnswer;
import ringpull.origin.OriginException;
import ringpull.origin.SignatureTags;
import ringpull.origin.http.ContentEncoding;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.HttpAnswer;
import ringpull.origin.http.HttpContent;
import ringpull.origin.http.HttpEndpoint.Purpose;

/** Resolves a {@link SignatureTags#bundle} tag with the referrers API, or with the tag that replaces it in older registries. */
final class Referrers {
    private static final int PAGES_MAX = 8;
    private static final int PAGE_BYTES_MAX = 1 << 20;

    /** Some lists state the type of the config instead of the artifact's. */
    private static final Pattern MAY_BE_BUNDLE = Pattern.compile(
            "application/vnd\\.dev\\.sigstore\\.bundle.*|application/vnd\\.dev\\.cosign\\.artifact\\.sig\\.v1\\+json"
                    + "|application/vnd\\.oci\\.empty\\.v1\\+json|");

    private Referrers() {}

    /** @param repository sends a request for a path below the repository's */
    static TagAnswer resolve(Matcher tag, Function<String, HttpContent.Get> repository)
            throws OriginException, InterruptedException {
        List<TagAnswer> bundles;
        try {
            bundles = bundles("referrers/sha256:" + tag.group(1), repository);
        } catch (OriginException.NotFound | OriginException.Denied | OriginException.Malformed e) {
            bundles = bundles("manifests/sha256-" + tag.group(1), repository);
        }
        return bundles.stream()
                .distinct()
                .sorted(Comparator.comparing(TagAnswer::digest))
                .skip(Integer.parseInt(tag.group(2)))
                .findFirst()
                .orElseThrow(() -> new OriginException.NotFound(
                        "the registry lists no further signature of sha256:" + tag.group(1)));
    }

    private static List<TagAnswer> bundles(String list, Function<String, HttpContent.Get> repository)
            throws OriginException, InterruptedException {
        List<TagAnswer> bundles = new ArrayList<>();
        Optional<String> path = Optional.of(list);
        for (int page = 0; page < PAGES_MAX && path.isPresent(); page++) {
            try (EndpointAnswer reached =
                    repository.apply(path.get()).send("GET", RegistryClient.MANIFEST_HEADERS, Purpose.ANSWER)) {
                HttpAnswer answer = reached.answer();
                if (answer.status() != 200) {
                    throw RegistryErrors.failure(reached);
                }
                entries(answer).forEach(entry -> bundle(entry).ifPresent(bundles::add));
                path = RegistryPage.next(answer).map(query -> list + "?" + query);
            }
        }
        return bundles;
    }

    private static JsonNode entries(HttpAnswer answer) throws OriginException, InterruptedException {
        byte[] body = answer.body(PAGE_BYTES_MAX);
        try {
            return Mapper.JSON
                    .readTree(ContentEncoding.undo(body, PAGE_BYTES_MAX).orElse(body))
                    .path("manifests");
        } catch (IOException e) {
            throw answer.malformed("a list of referrers that is not JSON");
        }
    }

    private static Optional<TagAnswer> bundle(JsonNode entry) {
        long sizeBytes = entry.path("size").asLong();
        String type = entry.path("artifactType").asText("");
        String predicate =
                entry.path("annotations").path(SignatureTags.PREDICATE).asText();
        boolean fits = sizeBytes > 0 && sizeBytes <= PAGE_BYTES_MAX;
        if (!fits || !MAY_BE_BUNDLE.matcher(type).matches() || !SignatureTags.mayBeSignature(predicate)) {
            return Optional.empty();
        }
        return Digest.tryParse(entry.path("digest").asText())
                .map(digest -> new TagAnswer(digest, "application/vnd.oci.image.manifest.v1+json", sizeBytes));
    }
}
