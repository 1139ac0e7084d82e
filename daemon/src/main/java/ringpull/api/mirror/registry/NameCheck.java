package ringpull.api.mirror.registry;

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
import ringpull.core.limits.Tasks;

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
    private Exchange exchange;
    private boolean waitsLonger;

    /** What the client may have. */
    sealed interface Result {
        /** A manifest that needs no grant. */
        record Open(TagOutcome.Resolved manifest) implements Result {}

        /** The registry's decision about this client. */
        record ForClient(AccessGrants.Answer answer) implements Result {}
    }

    NameCheck(ImageName name, Optional<String> credentials, Exchange exchange, RegistryContext registry) {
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
        if (grants.isClosed(name.repository(), credentials)) {
            return askForClient();
        }
        return switch (resolve()) {
            case TagOutcome.Resolved manifest -> new Result.Open(manifest);
            case TagOutcome.Unresolved denied when denied.reason() == Reason.DENIED -> askForClient();
            case TagOutcome.Unresolved limit
            when limit.cause() == Tags.Cause.LIMIT && tags.hasRecord(name) -> afterLimit(limit);
            case TagOutcome.Unresolved failure -> throw refusal(failure);
        };
    }

    private Result askForClient() throws Refusal, InterruptedException {
        if (grants.isGranted(name, credentials)) {
            waitLonger();
        }
        return new Result.ForClient(inTime(() -> grants.check(name, credentials)));
    }

    /** The header timeout does not end the wait while a record exists, because the client could get that from nobody else. */
    private TagOutcome resolve() throws Refusal, InterruptedException {
        Future<TagOutcome> lookup = Tasks.startForClient("mirror-name", () -> tags.resolve(name), _ -> {});
        try {
            Optional<TagOutcome> outcome = await(lookup);
            if (outcome.isEmpty() && tags.hasRecord(name)) {
                waitLonger();
                outcome = await(lookup);
            }
            return outcome.orElseThrow(this::late);
        } finally {
            lookup.cancel(true);
        }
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

    /** A 429 is an outage once the client's own token, or its lack of one, has met it. A client without a fallback cannot find out. */
    private Result afterLimit(TagOutcome.Unresolved limit) throws Refusal, InterruptedException {
        waitLonger();
        if (hasFallback()) {
            boolean logsInHere = RegistryClientKind.of(exchange.userAgent()) == RegistryClientKind.CONTAINERD;
            AccessGrants.Answer answer = inTime(() -> grants.checkLimit(name, credentials, logsInHere));
            if (!(answer instanceof AccessGrants.Answer.Refused refused)) {
                return new Result.ForClient(answer);
            }
            if (refused.reason() != Reason.BUSY) {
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
