package ringpull.api.control;

import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import ringpull.origin.url.FileLink;

/** Asks commands to sign their URLs again, because only they have the credentials. Thread-safe. */
final class UrlRenewals {
    /** The command may have to request credentials first. */
    private static final long WAIT_SECONDS = 120;

    private final Map<String, CompletableFuture<FileLink>> waiting = new ConcurrentHashMap<>();

    /** Returns the URL that the caller of this pull sends; empty if it has none, or is gone. */
    Optional<FileLink> ask(PullCall call) throws InterruptedException {
        String id = UUID.randomUUID().toString();
        CompletableFuture<FileLink> answer = new CompletableFuture<>();
        waiting.put(id, answer);
        try {
            return call.expired(id)
                    ? Optional.of(answer.get(WAIT_SECONDS, TimeUnit.SECONDS))
                            .filter(link -> !link.url().isEmpty())
                    : Optional.empty();
        } catch (ExecutionException | TimeoutException e) {
            return Optional.empty();
        } finally {
            waiting.remove(id);
        }
    }

    void answer(String id, FileLink link) {
        CompletableFuture<FileLink> answer = waiting.get(id);
        if (answer != null) {
            answer.complete(link);
        }
    }
}
