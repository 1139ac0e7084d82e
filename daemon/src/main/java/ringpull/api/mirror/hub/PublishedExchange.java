package ringpull.api.mirror.hub;

import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import ringpull.api.mirror.exchange.Abort;
import ringpull.api.mirror.exchange.Exchange;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.catalog.hub.HubFailed;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.resolve.PublishedModels;
import ringpull.core.blob.Reason;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Wait;
import ringpull.core.text.Mapper;
import ringpull.origin.http.HttpBody;
import ringpull.origin.hub.CommitAnswers;
import ringpull.origin.hub.CommitFiles;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubQuestion;
import ringpull.origin.hub.HubWrite;

/** Answers a request for a model or a data set in {@code [hub] published} from the version's list of files. The client's token is ignored. */
record PublishedExchange(
        HubRequest request, Optional<XetExchange> xet, Exchange exchange, HubContext hub, PublishedModels models) {
    private static final int FORM_BYTES_MAX = 64 << 10;
    private static final int MESSAGE_CHARS_MAX = 1_000;

    /** The only error after which no loader falls back to the version in its cache. */
    private static final String NO_REVISION = "RevisionNotFound";

    void run() throws Refusal, Abort, IOException, InterruptedException {
        Optional<HubQuestion> question = question();
        if (question.isEmpty()) {
            notFound("EntryNotFound", "this name is in [hub] published, and has only files and their lists");
            return;
        }
        try {
            answer(question.get());
        } catch (PullFailed e) {
            String why = String.valueOf(e.getMessage());
            if (e.reason() == Reason.NOT_FOUND || (isMain(question.get()) && e.reason() != Reason.UNSIGNED)) {
                notFound(
                        e.reason() == Reason.NOT_FOUND && asksForRepository(question.get())
                                ? "RepoNotFound"
                                : NO_REVISION,
                        why);
                return;
            }
            throw switch (e.reason()) {
                case UNSIGNED, FORBIDDEN, MALFORMED ->
                    new Refusal(HttpResponseStatus.FORBIDDEN, "DENIED", e.reason(), why);
                default ->
                    HubRefusals.unavailable(
                            new HubFailed(e.reason(), why), request.path().isFile());
            };
        }
    }

    /** Whether the client only asks if the model exists. A download names its revision. */
    private boolean asksForRepository(HubQuestion question) {
        return question.route() == HubQuestion.Route.INFO
                && !request.path().text().contains("/revision/");
    }

    private static boolean isMain(HubQuestion question) {
        return question.revision().equals(HubQuestion.DEFAULT_BRANCH);
    }

    /** Answers for the branch before the loader gives up. The search continues, so that the next attempt finds more on this node. */
    private PublishedModels.Version find(HubQuestion question) throws PullFailed, InterruptedException {
        if (!isMain(question)) {
            return models.find(question.repository(), question.revision());
        }
        return Tasks.within(
                        exchange.context().timeouts().of(Wait.NAME_FOR_LOADER),
                        Tasks.start("published-model", () -> models.find(question.repository(), question.revision())),
                        Tasks.only(PullFailed.class))
                .orElseThrow(() -> new PullFailed(
                        Reason.STALLED,
                        "no node has supplied the current version of "
                                + question.repository().name() + " in time: see ringpull status"));
    }

    /** A form that is too long for a path arrives as a write. */
    private Optional<HubQuestion> question() throws Refusal, IOException {
        Optional<HubQuestion> question = PublishedRoutes.question(request.path());
        if (request.write().isEmpty()) {
            return question;
        }
        HubWrite write = request.write().get();
        if (!request.path().isAskedByForm() || !write.body().mediaType().startsWith(HttpBody.FORM)) {
            throw PublishedRoutes.readOnly();
        }
        byte[] form = write.body().content().get().readNBytes(FORM_BYTES_MAX + 1);
        if (form.length > FORM_BYTES_MAX) {
            throw Refusal.tooLarge("the form is larger than " + (FORM_BYTES_MAX >> 10) + " KiB: ask for fewer paths");
        }
        try {
            var parameters = new QueryStringDecoder(
                            new String(form, StandardCharsets.ISO_8859_1),
                            StandardCharsets.UTF_8,
                            false,
                            FORM_BYTES_MAX)
                    .parameters();
            return question.map(
                    paths -> new HubQuestion(paths.repository(), paths.route(), paths.revision(), "", parameters));
        } catch (IllegalArgumentException e) {
            throw Refusal.malformed(HttpResponseStatus.BAD_REQUEST, "the form has an invalid percent encoding");
        }
    }

    private void answer(HubQuestion question) throws PullFailed, Refusal, Abort, IOException, InterruptedException {
        PublishedModels.Version version = find(question);
        PublishedModels.Admitted admitted = models.admit(question.repository(), version);
        admitted.verdict().ifPresent(exchange.record()::signature);
        CommitFiles files = question.route() == HubQuestion.Route.INFO
                ? models.withCard(question.repository(), version, admitted)
                : admitted.files();
        HubAnswer answer = CommitAnswers.answer(files, question)
                .orElseThrow(() -> Refusal.malformed(
                        HttpResponseStatus.BAD_REQUEST, "the list was begun at the hub: list the files again"));
        if (answer.file().isPresent() && !request.head()) {
            hub.names().image(version.name(), version.root());
        }
        // The list has only signed digests. An exchange with a check sends no unverified byte.
        Optional<HubExchange.Signed> check = admitted.isEnforced() ? Optional.of(signed -> signed) : Optional.empty();
        new HubExchange(request, xet, exchange, hub, check).answerFromRing(answer);
    }

    /** Loaders choose their exception by the hub's error code. */
    private void notFound(String code, String why) throws Refusal, Abort, IOException, InterruptedException {
        String printable = ("Ringpull: " + why).replaceAll("[^ -~]", "?");
        String message = printable.substring(0, Math.min(printable.length(), MESSAGE_CHARS_MAX));
        HubAnswer answer = new HubAnswer(
                404,
                new TreeMap<>(
                        Map.of("x-error-code", code, "x-error-message", message, "content-type", "application/json")),
                Optional.empty(),
                Mapper.JSON.writeValueAsBytes(Map.of("error", message)));
        new HubExchange(request, xet, exchange, hub, Optional.empty()).answerFromRing(answer);
    }
}
