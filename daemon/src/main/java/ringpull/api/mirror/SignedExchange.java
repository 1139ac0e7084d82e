package ringpull.api.mirror;

import java.io.IOException;
import java.util.Optional;
import java.util.regex.Pattern;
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
 * Applies the signature policies to a request under {@code /hf}. A repository that a policy enforces is served only by the routes
 * that this class knows: its lists are built from the signature, and a file must have the signed digest.
 */
final class SignedExchange {
    /** Routes that return no content of a file. */
    private static final Pattern HARMLESS =
            Pattern.compile("api/\\w+/[\\w.-]+/[\\w.-]+/(?:auth-check|refs|commits/[\\w.-]+)(?:\\?.*)?");

    private final HubRequest asked;
    private final ClientRequest client;
    private final AnswerRecord record;
    private final MirrorContext parts;
    private final long headersDueNanos;
    private final Optional<String> authorization;

    private interface Call<T> {
        T run() throws HubFailed, InterruptedException;
    }

    SignedExchange(
            HubRequest asked, ClientRequest client, AnswerRecord record, MirrorContext parts, long headersDueNanos) {
        this.asked = asked;
        this.client = client;
        this.record = record;
        this.parts = parts;
        this.headersDueNanos = headersDueNanos;
        this.authorization = asked.read().authorization().map(LfsBatch::asBearer);
    }

    void run() throws Refusal, BreakOff, IOException, InterruptedException {
        if (parts.signatures().isEmpty()
                || (asked.write().isEmpty()
                        && HARMLESS.matcher(asked.path().text()).matches())) {
            exchange(asked, Optional.empty()).run();
            return;
        }
        ModelSignatures models = parts.signatures().get().models();
        Optional<HubQuestion> question =
                HubQuestion.of(asked.path()).filter(_ -> asked.write().isEmpty());
        Optional<HubRepository> batch = asked.write().flatMap(LfsBatch::repository);
        try {
            if (!inTime(() -> models.isEnforced(asked.path(), authorization))) {
                question.flatMap(known -> models.last(known.repository(), known.revision()))
                        .ifPresent(record::signature);
                exchange(asked, Optional.empty()).run();
            } else if (batch.isPresent()) {
                exchange(asked, Optional.empty())
                        .relay(LfsBatch.signed(
                                asked,
                                batch.get(),
                                revision -> model(models, batch.get(), revision).admitted()));
            } else {
                answer(
                        models,
                        question.orElseThrow(() -> new HubFailed(
                                Reason.UNSIGNED,
                                "the signature policy allows only downloads of this repository's signed files:"
                                        + " use the hub's client instead of git, and unset HF_ENDPOINT to"
                                        + " upload")));
            }
        } catch (HubFailed e) {
            Optional<HubRepository> repository =
                    question.map(HubQuestion::repository).or(() -> batch);
            if (!e.isNotFound() || repository.isEmpty()) {
                exchange(asked, Optional.empty()).answer(new Answer.Failed(e));
                return;
            }
            // The client needs the hub's own error, which may say that the model is gated.
            HubPath signature = repository
                    .get()
                    .file(
                            question.map(HubQuestion::revision).orElse(HubQuestion.DEFAULT_BRANCH),
                            SignedModel.SIGNATURE);
            exchange(
                            at(signature),
                            Optional.of(answer -> isError(answer)
                                    ? answer
                                    : replace(answer, Reason.UNSIGNED, String.valueOf(e.getMessage()))))
                    .run();
        }
    }

    private HubExchange exchange(HubRequest request, Optional<HubExchange.Signed> signed) {
        return new HubExchange(request, client, parts, headersDueNanos, signed);
    }

    private HubRequest at(HubPath path) {
        return new HubRequest(
                new HubRead(path, asked.head(), authorization, asked.read().headers()), asked.here(), Optional.empty());
    }

    private SignedModel model(ModelSignatures models, HubRepository repository, String revision)
            throws HubFailed, InterruptedException {
        SignedModel model = inTime(() -> models.signed(repository, revision, authorization));
        record.signature(model.verdict());
        return model;
    }

    private void answer(ModelSignatures models, HubQuestion question)
            throws HubFailed, Refusal, BreakOff, IOException, InterruptedException {
        SignedModel model = model(models, question.repository(), question.revision());
        HubAnswer listed = CommitAnswers.answer(model.admitted(), question)
                .orElseThrow(() -> new HubFailed(
                        Reason.UNSIGNED,
                        "the signature policy refuses a list that was begun at the hub: list the files again"));
        if (listed.file().isEmpty()) {
            exchange(asked, Optional.empty()).answer(new Answer.Open(new Hub.Said(listed, Optional.empty())));
            return;
        }
        // The signature grants no access, so the hub is asked for the file as usual.
        HubPath path = question.repository().file(model.commit(), question.file());
        HubExchange.Signed check = given -> {
            Answer answer = withDigest(path, given);
            Optional<HubAnswer.HubFile> file = switch (answer) {
                case Answer.Open open -> open.said().answer().file();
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
        exchange(at(path), Optional.of(check)).run();
    }

    /** A file in git that needs a token is otherwise relayed without a digest. */
    private Answer withDigest(HubPath path, Answer answer) throws InterruptedException {
        if (answer instanceof Answer.Relayed(HubReply reply) && !isError(answer) && authorization.isPresent()) {
            reply.close();
            return parts.hub().describe(path, authorization.get());
        }
        return answer;
    }

    private static boolean isError(Answer answer) {
        return switch (answer) {
            case Answer.Open open ->
                open.said().answer().status() >= 400
                        && open.said().answer().file().isEmpty();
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

    /** The check goes on after a timeout, and the client's next attempt joins it. */
    private <T> T inTime(Call<T> call) throws HubFailed, InterruptedException {
        try {
            return BackgroundCall.inTime(
                            "mirror-signature",
                            call::run,
                            _ -> {},
                            headersDueNanos - parts.nanoTime().getAsLong())
                    .orElseThrow(
                            () -> new HubFailed(Reason.STALLED, "the model's signature could not be checked in time"));
        } catch (IllegalStateException e) {
            if (e.getCause() instanceof HubFailed failed) {
                throw failed;
            }
            throw e;
        }
    }
}
