package ringpull.api.mirror.hub;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.catalog.resolve.PublishedModels;
import ringpull.catalog.signature.HubRoutes;
import ringpull.core.blob.Reason;
import ringpull.core.text.Mapper;
import ringpull.origin.http.HttpBody;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubQuestion;
import ringpull.origin.hub.HubRepository;
import ringpull.origin.hub.HubWrite;

/** Recognizes the requests that concern a model or a data set in {@code [hub] published}, none of which may reach the hub. */
record PublishedRoutes(PublishedModels models) {
    /** These paths have the form of a model's. */
    private static final Pattern OTHER = Pattern.compile("(?s)uploads|(?:buckets|papers|oauth)/.*");

    /** A name without an owner, and a route that follows it. */
    private static final Pattern WITH_ROUTE = Pattern.compile(
            "[^/]+/(?:resolve|raw|blob|info|git-\\w+-pack|revision|tree|paths-info|refs|commits?|preupload|xet-\\w+-token"
                + "|branch|tag|discussions|settings|duplicate|super-squash|lfs-files)");

    /** These name a repository in the body. */
    private static final Pattern MANAGEMENT =
            Pattern.compile("api/(?:repos/(?:create|delete|move)|(?:models|datasets)/.+/duplicate)");

    private static final int MANAGEMENT_BYTES_MAX = 32 << 10;

    /** A question about access gets the metadata, which fails in the same cases. */
    static Optional<HubQuestion> question(HubPath path) {
        return HubQuestion.of(
                path.isApi() ? new HubPath(path.text().replaceFirst("/auth-check(?:\\?.*)?$", "")) : path);
    }

    boolean covers(HubPath path) {
        Optional<HubQuestion> question = question(path);
        if (question.map(HubQuestion::repository).filter(models::covers).isPresent()) {
            return true;
        }
        String plain = HubRoutes.normalized(path.text());
        List<HubRepository> names = HubRoutes.ofPlain(plain);
        // The metadata of owner/name has the same form as another route of a name without an owner.
        boolean isClear = question.filter(known -> known.route() != HubQuestion.Route.INFO
                        && names.contains(known.repository().inLowerCase()))
                .isPresent();
        if (isClear || names.isEmpty() || OTHER.matcher(plain).matches()) {
            return false;
        }
        return models.covers(names.getFirst())
                || (WITH_ROUTE.matcher(names.getFirst().name()).matches() && models.covers(names.getLast()));
    }

    private boolean covers(String model) {
        return models.covers(new HubRepository("models", model));
    }

    /** Refuses to create, delete or rename such a model, or to copy another to it. Returns a request whose body can still be read. */
    HubRequest checkWrite(HubRequest request) throws Refusal, IOException {
        if (request.write().isEmpty()
                || !MANAGEMENT
                        .matcher(HubRoutes.normalized(request.path().text()))
                        .matches()) {
            return request;
        }
        HubWrite write = request.write().get();
        byte[] body = write.body().content().get().readNBytes(MANAGEMENT_BYTES_MAX + 1);
        if (body.length > MANAGEMENT_BYTES_MAX) {
            throw Refusal.tooLarge(
                    "with [hub] published, a request that creates, copies, moves or deletes a repository may have "
                            + (MANAGEMENT_BYTES_MAX >> 10) + " KiB at most: send it to the hub directly");
        }
        if (names(body).stream().anyMatch(name -> !name.isEmpty() && covers(name))) {
            throw readOnly();
        }
        HttpBody again = new HttpBody(
                write.body().mediaType(), write.body().lengthBytes(), () -> new ByteArrayInputStream(body));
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
        return Set.of("model", "dataset").contains(json.path("type").asText("model"))
                ? List.of(
                        (owner.isEmpty() ? "" : owner + "/") + json.path("name").asText(""),
                        json.path("repository").asText(""),
                        json.path("fromRepo").asText(""),
                        json.path("toRepo").asText(""))
                : List.of();
    }

    static Refusal readOnly() {
        return new Refusal(
                HttpResponseStatus.FORBIDDEN,
                "DENIED",
                Reason.FORBIDDEN,
                "this name is in [hub] published, so the hub is not asked for it, as a model or as a data set. It can"
                        + " only be downloaded, and not with git. Publish a version with ringpull add DIR --name NAME");
    }
}
