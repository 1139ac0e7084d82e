package ringpull.api.mirror.hub;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.catalog.resolve.PublishedModels;
import ringpull.core.blob.Reason;
import ringpull.core.text.Mapper;
import ringpull.origin.http.HttpBody;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubQuestion;
import ringpull.origin.hub.HubRepository;
import ringpull.origin.hub.HubWrite;

/** Recognizes the requests that concern a model in {@code [hub] published}, none of which may reach the hub. */
record PublishedRoutes(PublishedModels models) {
    /** The first two components after a model's prefix. The name is the first, or both. */
    private static final Pattern START = Pattern.compile(
            "(?is)(?:api/(?:resolve-cache/)?models/|models/|v2/"
                + "|(?!(?:api|datasets|spaces|kernels|buckets|papers|oauth)/))([^/]+?)(?:\\.git)?/+([^/]+?)(?:\\.git)?(?:/.*)?");

    /** The routes that follow a name without an owner. */
    private static final Pattern ROUTE = Pattern.compile(
            "resolve|raw|blob|info|git-\\w+-pack|revision|tree|paths-info|refs|commits?|preupload|xet-\\w+-token|branch|tag"
                + "|discussions|settings");

    /** These name their repository in the body. */
    private static final Pattern MANAGEMENT = Pattern.compile("api/repos/(?:create|delete|move)(?:\\?.*)?");

    private static final int MANAGEMENT_BYTES_MAX = 32 << 10;

    /** A question about access gets the metadata, which fails in the same cases. */
    static Optional<HubQuestion> question(HubPath path) {
        return HubQuestion.of(
                path.isApi() ? new HubPath(path.text().replaceFirst("/auth-check(?:\\?.*)?$", "")) : path);
    }

    boolean covers(HubPath path) {
        Optional<HubQuestion> question =
                question(path).filter(known -> !known.repository().name().contains("%"));
        // The metadata of owner/name has the same form as another route of a name without an owner.
        if (question.isPresent() && question.get().route() != HubQuestion.Route.INFO) {
            return models.covers(question.get().repository());
        }
        if (question.map(HubQuestion::repository).filter(models::covers).isPresent()) {
            return true;
        }
        Matcher start = START.matcher(decoded(path.text().replaceFirst("\\?.*", "")));
        return start.matches()
                && (covers(start.group(1) + "/" + start.group(2))
                        || (ROUTE.matcher(start.group(2)).matches() && covers(start.group(1))));
    }

    private boolean covers(String model) {
        return models.covers(new HubRepository("models", model));
    }

    private static String decoded(String path) {
        try {
            return URLDecoder.decode(path, StandardCharsets.UTF_8);
        } catch (IllegalArgumentException e) {
            return path;
        }
    }

    /** Refuses to create, delete or rename such a model. Returns a request whose body can still be read. */
    HubRequest checkWrite(HubRequest request) throws Refusal, IOException {
        if (request.write().isEmpty()
                || !MANAGEMENT.matcher(request.path().text()).matches()) {
            return request;
        }
        HubWrite write = request.write().get();
        InputStream rest = write.body().content().get();
        byte[] start = rest.readNBytes(MANAGEMENT_BYTES_MAX);
        if (names(start).stream().anyMatch(name -> !name.isEmpty() && covers(name))) {
            throw readOnly();
        }
        HttpBody again = new HttpBody(
                write.body().mediaType(),
                write.body().lengthBytes(),
                () -> new SequenceInputStream(new ByteArrayInputStream(start), rest));
        return new HubRequest(
                request.read(),
                request.address(),
                request.client(),
                Optional.of(new HubWrite(write.method(), write.path(), write.headers(), again)));
    }

    private static List<String> names(byte[] body) throws IOException {
        JsonNode json;
        try {
            json = Mapper.JSON.readTree(body);
        } catch (JsonProcessingException e) {
            return List.of(); // the hub refuses it
        }
        String owner = json.path("organization").asText("");
        return json.path("type").asText("model").equals("model")
                ? List.of(
                        (owner.isEmpty() ? "" : owner + "/") + json.path("name").asText(""),
                        json.path("fromRepo").asText(""),
                        json.path("toRepo").asText(""))
                : List.of();
    }

    static Refusal readOnly() {
        return new Refusal(
                HttpResponseStatus.FORBIDDEN,
                "DENIED",
                Reason.FORBIDDEN,
                "this model is in [hub] published, so it can only be downloaded, and not with git. Publish a version"
                        + " with ringpull add DIR --name NAME");
    }
}
