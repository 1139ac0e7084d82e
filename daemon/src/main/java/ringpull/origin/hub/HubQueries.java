package ringpull.origin.hub;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Map;
import java.util.Optional;
import ringpull.core.limits.MemoryBudget;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginException;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.HttpAnswer;
import ringpull.origin.http.HttpBody;
import ringpull.origin.http.HttpEndpoint;
import ringpull.origin.http.HttpEndpoint.Purpose;
import ringpull.origin.hub.HubAnswer.HubFile;

/** Requests to one endpoint of a hub, and what their responses say about a path. Blocks. */
final class HubQueries {
    /** Answers are read once for all clients, outside any request's share. The limit leaves the rest of the budget to others. */
    static final MemoryBudget MEMORY = MemoryBudget.PROCESS.share(0.25);

    private HubQueries() {}

    static EndpointAnswer send(
            HttpEndpoint endpoint,
            HubPath path,
            boolean head,
            Map<String, String> headers,
            HttpEndpoint.Arrival arrival)
            throws OriginException, InterruptedException {
        int query = path.text().indexOf('?');
        if (!path.isAskedByForm() || query < 0) {
            return endpoint.send(head ? "HEAD" : "GET", path.text(), headers, Purpose.ANSWER, arrival);
        }
        HttpBody form = HttpBody.form(path.text().substring(query + 1));
        return endpoint.send(
                "POST", path.text().substring(0, query), headers, Optional.of(form), Purpose.ANSWER, arrival);
    }

    /** Requests a path of the API without a token. */
    static HubAnswer page(HttpEndpoint endpoint, HubPath path) throws OriginException, InterruptedException {
        try (EndpointAnswer reached = send(endpoint, path, false, Map.of(), (_, _) -> false)) {
            checkWorks(reached);
            Optional<byte[]> body = body(reached.answer(), endpoint.timeouts());
            if (body.isEmpty()) {
                return reached.answer().status() == 200
                        ? tooLarge(endpoint, path)
                        : answer(reached, Optional.empty(), new byte[0]);
            }
            HubPages.checkComplete(reached.answer(), body.get());
            return answer(reached, Optional.empty(), XetFilter.apply(body.get()));
        }
    }

    /** Empty if the body is too large to share, or too slow: members wait only some seconds for the home of a path. */
    private static Optional<byte[]> body(HttpAnswer answer, Timeouts timeouts)
            throws OriginException, InterruptedException {
        long expectedBytes = answer.length().orElse((long) HubAnswer.BODY_BYTES_MAX);
        if (expectedBytes > HubAnswer.BODY_BYTES_MAX) {
            return Optional.empty();
        }
        long untilNanos = System.nanoTime() + timeouts.nanos(Wait.HUB_BODY);
        InputStream body = answer.content();
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        byte[] step = new byte[16 << 10];
        // Each request reserves only what it has read, with room for the buffer to grow and to be copied.
        try (MemoryBudget own = MEMORY.share(1)) {
            for (int length = body.read(step); length >= 0; length = body.read(step)) {
                var _ = own.reserve(3L * length, timeouts.of(Wait.HUB_BODY));
                bytes.write(step, 0, length);
                boolean isLate = System.nanoTime() - untilNanos > 0 && bytes.size() < expectedBytes;
                if (isLate || bytes.size() > HubAnswer.BODY_BYTES_MAX) {
                    return Optional.empty();
                }
            }
            return Optional.of(bytes.toByteArray());
        } catch (MemoryBudget.Exhausted e) {
            return Optional.empty();
        } catch (IOException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            throw new OriginException.Unreachable(
                    "the hub interrupted its answer: " + e.getClass().getSimpleName(), e);
        }
    }

    /** Throws on a timeout, rate limit or server error, because such a response says nothing about the path. */
    static void checkWorks(EndpointAnswer reached) throws OriginException, InterruptedException {
        int status = reached.answer().status();
        if (status == 408 || status == 429 || status >= 500) {
            reached.answer().discard();
            throw reached.failure();
        }
    }

    static HubAnswer answer(EndpointAnswer reached, Optional<HubFile> file, byte[] body) throws OriginException {
        HttpAnswer answer = reached.answer();
        try {
            return new HubAnswer(
                    file.isPresent() ? 200 : answer.status(), HubPages.headers(reached, HubAnswer.HEADERS), file, body);
        } catch (IllegalArgumentException e) {
            throw answer.malformed("an invalid response: " + e.getMessage());
        }
    }

    /** The metadata of a repository with very many files is too large. Its commit is kept, for use in an outage. */
    private static HubAnswer tooLarge(HttpEndpoint endpoint, HubPath path)
            throws OriginException, InterruptedException {
        boolean isInfo = HubQuestion.of(path)
                .filter(asked -> asked.route() == HubQuestion.Route.INFO)
                .isPresent();
        if (!isInfo || path.isFixed() || path.text().contains("?")) {
            return HubAnswer.TOO_LARGE;
        }
        return RepositoryInfo.commit(page(endpoint, new HubPath(path + "?expand=sha")))
                .map(commit -> HubAnswer.TOO_LARGE.with("x-repo-commit", commit))
                .orElse(HubAnswer.TOO_LARGE);
    }
}
