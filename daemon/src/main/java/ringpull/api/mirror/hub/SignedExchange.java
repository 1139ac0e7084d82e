package ringpull.api.mirror.hub;

import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import ringpull.api.mirror.exchange.Abort;
import ringpull.api.mirror.exchange.AnswerRecord;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.catalog.grant.HubGrants.Answer;
import ringpull.catalog.hub.Hub;
import ringpull.catalog.hub.HubFailed;
import ringpull.catalog.signature.ModelSignatures;
import ringpull.catalog.signature.SignatureVerdict;
import ringpull.catalog.signature.SignedModel;
import ringpull.core.blob.Reason;
import ringpull.origin.hub.CommitAnswers;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubQuestion;
import ringpull.origin.hub.HubRead;
import ringpull.origin.hub.HubReply;
import ringpull.origin.hub.HubRepository;

/**
 * Applies the signature policies to a request for the model hub. A repository that a policy enforces is served only by the routes
 * that this class knows: its lists are built from the signature, and a file must have the signed digest.
 */
final class SignedExchange {
    /** Routes that return no content of a file. */
    private static final Pattern HARMLESS =
            Pattern.compile("api/\\w+/[\\w.-]+/[\\w.-]+/(?:auth-check|refs|commits/[\\w.-]+)(?:\\?.*)?");

    private final HubExchange unchecked;
    private final HubRequest request;
    private final AnswerRecord record;
    private final ModelSignatures models;
    private final Optional<String> authorization;

    SignedExchange(HubExchange unchecked, ModelSignatures models) {
        this.unchecked = unchecked;
        this.request = unchecked.request();
        this.record = unchecked.exchange().record();
        this.models = models;
        this.authorization = request.read().authorization().map(LfsBatch::asBearer);
    }

    void run() throws Refusal, Abort, IOException, InterruptedException {
        if (request.write().isEmpty() && HARMLESS.matcher(request.path().text()).matches()) {
            unchecked.run();
            return;
        }
        Optional<HubQuestion> question = request.write().isEmpty() ? HubQuestion.of(request.path()) : Optional.empty();
        Optional<HubRepository> batch = request.write().flatMap(LfsBatch::repository);
        try {
            if (!inTime(() -> models.isEnforced(request.path(), authorization))) {
                question.flatMap(known -> models.last(known.repository(), known.revision()))
                        .ifPresent(record::signature);
                unchecked.run();
            } else if (batch.isPresent()) {
                unchecked.relay(LfsBatch.signed(
                        request,
                        batch.get(),
                        revision -> model(batch.get(), revision).admitted(),
                        unchecked.exchange().context().timeouts()));
            } else {
                answer(question.orElseThrow(() -> new HubFailed(
                        Reason.UNSIGNED,
                        "the signature policy allows only downloads of this repository's signed files:"
                                + " use the hub's client instead of git, and unset HF_ENDPOINT to"
                                + " upload")));
            }
        } catch (HubFailed e) {
            Optional<HubRepository> repository =
                    question.map(HubQuestion::repository).or(() -> batch);
            if (!e.isNotFound() || repository.isEmpty()) {
                unchecked.answer(new Answer.Failed(e));
                return;
            }
            // The client needs the hub's own error, which may say that the model is gated.
            HubPath signature = repository
                    .get()
                    .file(
                            question.map(HubQuestion::revision).orElse(HubQuestion.DEFAULT_BRANCH),
                            SignedModel.SIGNATURE);
            checked(
                            signature,
                            answer -> isError(answer)
                                    ? answer
                                    : replace(answer, Reason.UNSIGNED, String.valueOf(e.getMessage())))
                    .run();
        }
    }

    /** Requests another path for the client, and checks the hub's answer. */
    private HubExchange checked(HubPath path, HubExchange.Signed check) {
        return unchecked.forSigned(
                new HubRead(path, request.head(), authorization, request.read().headers()), check);
    }

    private SignedModel model(HubRepository repository, String revision) throws HubFailed, InterruptedException {
        SignedModel model = inTime(() -> models.signed(repository, revision, authorization));
        record.signature(model.verdict());
        return model;
    }

    private void answer(HubQuestion question) throws HubFailed, Refusal, Abort, IOException, InterruptedException {
        SignedModel model = model(question.repository(), question.revision());
        HubAnswer listed = CommitAnswers.answer(model.admitted(), question)
                .orElseThrow(() -> new HubFailed(
                        Reason.UNSIGNED,
                        "the signature policy refuses a list that was begun at the hub: list the files again"));
        if (listed.file().isEmpty()) {
            unchecked.answer(new Answer.Open(new Hub.Response(listed, Optional.empty())));
            return;
        }
        // The signature grants no access, so the hub is asked for the file as usual.
        HubPath path = question.repository().file(model.commit(), question.file());
        HubExchange.Signed check = fromHub -> {
            Answer answer = withDigest(path, fromHub);
            Optional<HubAnswer.HubFile> file = switch (answer) {
                case Answer.Open open -> open.response().answer().file();
                case Answer.Granted granted -> granted.answer().file();
                case Answer.Relayed _, Answer.Failed _ -> Optional.empty();
            };
            if (file.isEmpty()) {
                return isError(answer)
                        ? answer
                        : replace(answer, Reason.STALLED, "the digest of " + question.file() + " is not known yet");
            }
            if (file.get().digest().equals(listed.file().get().digest())) {
                return answer;
            }
            SignatureVerdict changed = models.changed(model, question.file()).verdict();
            record.signature(changed);
            return replace(answer, Reason.UNSIGNED, changed.refusal(model));
        };
        checked(path, check).run();
    }

    /** A file in git that needs a token is otherwise relayed without a digest. */
    private Answer withDigest(HubPath path, Answer answer) throws InterruptedException {
        if (answer instanceof Answer.Relayed(HubReply reply) && !isError(answer) && authorization.isPresent()) {
            reply.close();
            return unchecked.hub().grants().describe(path, authorization.get());
        }
        return answer;
    }

    private static boolean isError(Answer answer) {
        return switch (answer) {
            case Answer.Open open ->
                open.response().answer().status() >= 400
                        && open.response().answer().file().isEmpty();
            case Answer.Relayed relayed -> relayed.reply().status() >= 400;
            case Answer.Granted _ -> false;
            case Answer.Failed _ -> true;
        };
    }

    private static Answer replace(Answer answer, Reason reason, String why) {
        if (answer instanceof Answer.Relayed(HubReply reply)) {
            reply.close();
        }
        return new Answer.Failed(new HubFailed(reason, why));
    }

    /** The check continues after a timeout, and the client's next attempt joins it. */
    private <T> T inTime(Callable<T> call) throws HubFailed, InterruptedException {
        return unchecked
                .exchange()
                .inTime("mirror-signature", HubFailed.class, call)
                .orElseThrow(() -> new HubFailed(Reason.STALLED, "the model's signature could not be checked in time"));
    }
}
