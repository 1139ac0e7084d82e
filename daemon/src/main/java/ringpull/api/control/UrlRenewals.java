package ringpull.api.control;

import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Asks commands to sign their URLs again, because only they have the credentials. Thread-safe. */
final class UrlRenewals {
    /** The command may have to request credentials first. */
    private static final long WAIT_SECONDS = 120;

    private final Map<String, CompletableFuture<String>> waiting = new ConcurrentHashMap<>();

    /** Returns the URL that the caller of this pull sends; empty if it has none, or is gone. */
    Optional<String> ask(PullCall call) throws InterruptedException {
        String id = UUID.randomUUID().toString();
        CompletableFuture<String> answer = new CompletableFuture<>();
        waiting.put(id, answer);
        try {
            return call.expired(id)
                    ? Optional.of(answer.get(WAIT_SECONDS, TimeUnit.SECONDS)).filter(url -> !url.isEmpty())
                    : Optional.empty();
        } catch (ExecutionException | TimeoutException e) {
            return Optional.empty();
        } finally {
            waiting.remove(id);
        }
    }

    void answer(String id, String url) {
        CompletableFuture<String> answer = waiting.get(id);
        if (answer != null) {
            answer.complete(url);
        }
    }
}
