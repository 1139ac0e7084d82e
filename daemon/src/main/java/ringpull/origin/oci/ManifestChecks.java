package ringpull.origin.oci;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.limits.Caches;
import ringpull.core.limits.NameRequest;
import ringpull.core.limits.ResponseWatch;
import ringpull.origin.Origin.TagAnswer;
import ringpull.origin.OriginException;
import ringpull.origin.PublicContent;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.HttpAnswer;
import ringpull.origin.http.HttpContent;
import ringpull.origin.http.HttpEndpoint.Purpose;

/**
 * Chooses the request with which one endpoint is asked about a manifest. A client's GET is passed on as a GET, because some scanners block
 * only downloads, and Harbor's retention takes an image that gets only HEADs for unused. But Docker Hub counts each GET as a pull. So a
 * host gets none until the response to a HEAD has shown that it does not count them. Thread-safe.
 */
final class ManifestChecks {
    private static final int REPOSITORIES_MAX = 1_024;

    /** The time for which a HEAD's answer also serves the GET that follows it. */
    private static final Duration ANSWER_LASTS = Duration.ofSeconds(10);

    /** The repositories whose downloads are not counted. Redirects may lead each one to another host. */
    private final Set<Repository> uncounted = Caches.set(REPOSITORIES_MAX);

    /** The last answer for each of the other repositories, by the credentials that received it. */
    private final Map<Asker, TagAnswer> counted;

    private record Asker(Repository repository, Optional<Digest> client) {}

    /** Sends requests for a manifest, and reads the answer from their responses. */
    interface Reader {
        TagAnswer read(HttpContent.Get manifest) throws OriginException, InterruptedException;
    }

    ManifestChecks(InstantSource clock) {
        this.counted = Caches.map(REPOSITORIES_MAX, ANSWER_LASTS, clock);
    }

    /**
     * Asks as {@link ResponseWatch#currentRequest} requires. After any failure of the GET but a refusal, the HEAD decides.
     *
     * @param authorization the header of a client, which may be empty; absent for this node's own request
     * @param head sends a HEAD, and a GET only if the response to that is of no use
     */
    TagAnswer check(
            Repository repository,
            String reference,
            Optional<String> authorization,
            HttpContent.Get manifest,
            Reader head,
            Reader get)
            throws OriginException, InterruptedException {
        NameRequest request = ResponseWatch.currentRequest();
        Asker asker =
                new Asker(repository, authorization.map(header -> Digest.of(header.getBytes(StandardCharsets.UTF_8))));
        TagAnswer last = counted.get(asker);
        if (request == NameRequest.GET_AFTER_HEAD
                && last != null
                && !uncounted.contains(repository)
                && last.digest().toString().equals(reference)) {
            return last;
        }
        Watched watched = new Watched(repository, manifest);
        Optional<TagAnswer> answer = Optional.empty();
        if (!request.isDownload() || !uncounted.contains(repository)) {
            answer = Optional.of(head.read(watched));
            if (!uncounted.contains(repository)) {
                counted.put(asker, answer.get());
                return answer.get();
            }
            if (!request.isDownload() || watched.hasDownloaded) {
                return answer.get();
            }
        }
        try {
            return get.read((method, headers, _) -> watched.send(method, headers, Purpose.CHECK));
        } catch (OriginException.Denied | OriginException.NotFound e) {
            throw e;
        } catch (OriginException e) {
            uncounted.remove(repository); // so a failing host gets one request for each attempt
            return answer.isPresent() ? answer.get() : head.read(watched);
        }
    }

    private static boolean countsDownloads(HttpAnswer answer) {
        String host = "." + answer.host();
        return answer.header("ratelimit-limit").isPresent()
                || PublicContent.WELL_KNOWN.stream().anyMatch(known -> host.endsWith("." + known));
    }

    /** The requests of one check, whose responses show how the host counts. */
    private final class Watched implements HttpContent.Get {
        private final Repository repository;
        private final HttpContent.Get manifest;
        private boolean hasDownloaded;

        Watched(Repository repository, HttpContent.Get manifest) {
            this.repository = repository;
            this.manifest = manifest;
        }

        @Override
        public EndpointAnswer send(String method, Map<String, String> headers, Purpose purpose)
                throws OriginException, InterruptedException {
            EndpointAnswer reached = manifest.send(method, headers, purpose);
            hasDownloaded = method.equals("GET");
            if (countsDownloads(reached.answer())) {
                uncounted.remove(repository);
            } else if (!hasDownloaded
                    && reached.answer().status() == 200) { // a GET may have been redirected to storage
                uncounted.add(repository);
            }
            return reached;
        }
    }
}
