package ringpull.api.mirror.registry;

import io.netty.handler.codec.http.HttpMethod;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import ringpull.api.mirror.exchange.Exchange;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.catalog.grant.AccessGrants;
import ringpull.catalog.tag.Tags;
import ringpull.catalog.tag.Tags.TagOutcome;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.limits.NameRequest;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Wait;
import ringpull.origin.NextStep.Login;
import ringpull.origin.NextStep.Recorded;
import ringpull.origin.OriginReply;

/**
 * Asks the registry about the name that a client pulls: with this node's login, and with the client's if the registry denies or limits
 * the node. Used once, by the request's thread.
 */
final class NameCheck {
    private final ImageName name;
    private final Optional<String> credentials;
    private final Tags tags;
    private final AccessGrants grants;
    private final RecentNames recent;
    private final NameRequest request;

    /** Present if an earlier request of this pull has resolved its name. */
    private final Optional<TagOutcome.Resolved> root;

    private Exchange exchange;
    private boolean waitsLonger;

    /** What the client may have. */
    sealed interface Result {
        /** A manifest that needs no further check. */
        record Open(TagOutcome.Resolved manifest) implements Result {}

        /** The registry's decision about this client. */
        record ForClient(AccessGrants.Answer answer) implements Result {}
    }

    NameCheck(
            ImageName name,
            Optional<TagOutcome.Resolved> root,
            Optional<String> credentials,
            Exchange exchange,
            RegistryContext registry) {
        this.root = root;
        this.request = root.map(first -> first.digest().toString().equals(name.reference())
                        ? NameRequest.GET_AFTER_HEAD
                        : NameRequest.GET_OF_PART)
                .orElse(exchange.request().method().equals(HttpMethod.HEAD) ? NameRequest.HEAD : NameRequest.GET);
        this.name = name;
        this.credentials = credentials;
        this.exchange = exchange;
        this.tags = registry.tags();
        this.recent = registry.recent();
        this.grants = registry.privateImages().grants();
    }

    /** The exchange for the rest of the response. Its deadline is later if the check had to wait for an outage. */
    Exchange exchange() {
        return exchange;
    }

    Result run() throws Refusal, InterruptedException {
        // A client that has logged in for this pull stays with its login, because this node may be limited.
        boolean hasLoggedIn =
                root.isPresent() && credentials.isPresent() && grants.isPrivate(name.repository(), credentials);
        if (hasLoggedIn || grants.isClosed(name.repository(), credentials)) {
            Result.ForClient result = askForClient();
            return root.isEmpty() || refuses(result.answer()) ? result : new Result.Open(unrefused());
        }
        return switch (resolve()) {
            case TagOutcome.Resolved manifest -> new Result.Open(manifest);
            case TagOutcome.Unresolved failure -> afterFailure(failure);
        };
    }

    /** The node's record has been tried. An error sends the client to the registry, so it gets a challenge only if the ring can help. */
    private Result afterFailure(TagOutcome.Unresolved failure) throws Refusal, InterruptedException {
        if (failure.reply().permitsLogin()) {
            if (failure.reason() == Reason.DENIED) {
                Result.ForClient result = askForClient();
                // No login can help, and the repository is not private, so the node's own refusal names the cause.
                return result.answer() instanceof AccessGrants.Answer.Refused
                                && credentials.isEmpty()
                                && grants.isOpenToNode(name.repository())
                        ? new Result.ForClient(new AccessGrants.Answer.Refused(Reason.DENIED, failure.detail()))
                        : result;
            }
            if (failure.reply() == OriginReply.LIMITED && tags.hasRecord(name)) {
                return afterLimit(failure);
            }
        }
        throw refusal(failure);
    }

    private static boolean refuses(AccessGrants.Answer answer) {
        return switch (answer) {
            case AccessGrants.Answer.Granted _ -> false;
            case AccessGrants.Answer.Challenge _ -> true;
            case AccessGrants.Answer.Refused refused -> refused.reason().isRefusal();
        };
    }

    /** A later manifest of a pull is sent like a layer, so a private one still needs its grant. */
    private TagOutcome.Resolved unrefused() {
        return new TagOutcome.Resolved(Digest.parse(name.reference()), "", -1, Optional.empty());
    }

    private Result.ForClient askForClient() throws Refusal, InterruptedException {
        if (grants.isGranted(name, credentials)) {
            waitLonger();
        }
        return new Result.ForClient(inTime(() -> grants.check(name, request, credentials)));
    }

    /** The header timeout does not end the wait while a record exists, because the client could get that from nobody else. */
    private TagOutcome resolve() throws Refusal, InterruptedException {
        Future<TagOutcome> lookup = Tasks.startForClient("mirror-name", this::askAsNode, _ -> {});
        try {
            Optional<TagOutcome> outcome = await(lookup);
            if (outcome.isEmpty() && (root.isPresent() || tags.hasRecord(name))) {
                waitLonger();
                outcome = await(lookup);
            }
            return outcome.orElseThrow(this::late);
        } finally {
            lookup.cancel(true);
        }
    }

    private TagOutcome askAsNode() throws InterruptedException {
        if (root.isEmpty()) {
            return tags.resolve(name, new Tags.Asker(Wait.ORIGIN_FAULT_RUNTIME, request, Login.AT_CLIENT));
        }
        Optional<TagOutcome.Unresolved> refusal = tags.refusal(name, root.get());
        return refusal.isPresent() ? refusal.get() : unrefused();
    }

    private Optional<TagOutcome> await(Future<TagOutcome> lookup) throws InterruptedException {
        return Tasks.within(
                Duration.ofNanos(exchange.leftNanos()), lookup, e -> new IllegalStateException("resolving " + name, e));
    }

    private void waitLonger() {
        if (!waitsLonger) {
            waitsLonger = true;
            exchange = exchange.untilClientTimeout();
        }
    }

    /** The record counts once the client's own token, or its lack of one, has met the 429 or an outage. A client without a fallback cannot find out. */
    private Result afterLimit(TagOutcome.Unresolved limit) throws Refusal, InterruptedException {
        waitLonger();
        if (hasFallback()) {
            boolean logsInHere = RegistryClientKind.logsInAtMirror(exchange.userAgent());
            AccessGrants.Answer answer = inTime(() -> grants.checkLimit(name, request, credentials, logsInHere));
            if (!(answer instanceof AccessGrants.Answer.Refused refused)) {
                return new Result.ForClient(answer);
            }
            if (!refused.reply().permitsRecord(Recorded.NAME)) {
                if (credentials.isPresent()) {
                    return new Result.ForClient(answer);
                }
                throw refusal(limit);
            }
        }
        return switch (tags.despiteLimit(name, limit)) {
            case TagOutcome.Resolved manifest -> new Result.Open(manifest);
            case TagOutcome.Unresolved failure -> throw refusal(failure);
        };
    }

    /** podman's pull by digest looks like the rest of its previous pull from that repository, but no index of that lists the digest. */
    private boolean hasFallback() {
        return exchange.patience().isZero()
                || Digest.tryParse(name.reference())
                        .filter(digest -> !recent.isListed(name.repository(), digest))
                        .isPresent();
    }

    private AccessGrants.Answer inTime(Callable<AccessGrants.Answer> question) throws Refusal, InterruptedException {
        return exchange.inTime("mirror-grant", Refusal.class, question).orElseThrow(this::late);
    }

    private Refusal late() {
        return Refusal.of(ContentKind.MANIFEST, Reason.STALLED, "the registry did not answer in time for " + name);
    }

    private static Refusal refusal(TagOutcome.Unresolved failure) {
        return Refusal.of(ContentKind.MANIFEST, failure.reason(), failure.detail());
    }
}
