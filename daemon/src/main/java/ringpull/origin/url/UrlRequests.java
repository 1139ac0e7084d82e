package ringpull.origin.url;

import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.blob.ImageName;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginException;
import ringpull.origin.RequestKind;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.Failover;
import ringpull.origin.http.HttpAnswer;
import ringpull.origin.http.HttpEndpoint;
import ringpull.origin.http.HttpEndpoint.Purpose;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.http.HttpPool;
import ringpull.origin.http.HttpUrl;

/** Sends the requests for one URL. It replaces a signature that has expired, and waits for a store that is overloaded. Thread-safe. */
final class UrlRequests {
    private static final int ERROR_BYTES_MAX = 16 << 10;

    /** The id of the key that has signed a link to S3, Google's storage or CloudFront. A date follows it after a slash. */
    private static final Pattern KEY_ID = Pattern.compile(
            "(?i)[?&](?:x-amz-credential|x-goog-credential|AWSAccessKeyId|GoogleAccessId|Key-Pair-Id)=([^&]+?)(?:%2F|[/&]|$)");

    private final HttpEndpoint endpoint;
    private final Failover<HttpEndpoint> site;
    private final RequestKind kind;
    private final Optional<WebFile.Renewal> renewal;
    private final Predicate<FileLink> mayReplace;
    private final boolean isOfBucket;
    private final ReentrantLock renewing = new ReentrantLock();

    private volatile Signed current;

    /** @param mayExpire false for a new signature until it has worked: if that is refused, another would be refused too */
    private record Signed(HttpUrl url, Map<String, String> headers, AtomicBoolean mayExpire) {
        Map<String, String> allHeaders() {
            Map<String, String> all = new LinkedHashMap<>(headers);
            url.basic().ifPresent(login -> all.put("Authorization", login));
            return all;
        }
    }

    interface Call<T> {
        T run() throws OriginException, InterruptedException;
    }

    UrlRequests(
            FileLink link,
            HttpPool pool,
            HttpEnvironment httpEnvironment,
            Optional<WebFile.Renewal> renewal,
            Predicate<FileLink> mayReplace) {
        HttpUrl url = HttpUrl.typed(link.url());
        this.mayReplace = mayReplace;
        this.endpoint = new HttpEndpoint(url.at("/"), pool);
        this.site = new Failover<>(List.of(endpoint), httpEnvironment);
        this.kind = RequestKind.ofWeb(url.site(), url.path(), caller(url, link.bearer()));
        this.renewal = renewal;
        this.isOfBucket = renewal.isPresent() || link.isPrivate();
        this.current = new Signed(url, isOfBucket ? link.headers() : Map.of(), new AtomicBoolean(true));
    }

    /** Identifies whose requests the server counts. Any part of a query may be a token, unless the query names its key. */
    static String caller(HttpUrl url, String bearer) {
        Matcher keyId = KEY_ID.matcher(url.query());
        String user = url.userInfo().replaceFirst(":.*", "");
        return String.join("\n", user, bearer, keyId.find() ? keyId.group(1) : url.query());
    }

    RequestKind kind() {
        return kind;
    }

    /** Whether the URL has a query or a token, which are meant for this file alone. */
    boolean isSigned() {
        return !url().query().isEmpty() || current.headers.containsKey("Authorization");
    }

    ImageName nameOf(RemoteFile.Version version) {
        return UrlNames.of(url(), isOfBucket, version);
    }

    HttpUrl url() {
        return current.url;
    }

    /** Outlasts a brief fault, for a request that is not needed, or whose download waits by itself. */
    <T> T briefly(Call<T> call) throws OriginException, InterruptedException {
        return site.ask(kind, _ -> call.run());
    }

    /** Waits for a paused server as long as a command does. */
    <T> T withRetries(Call<T> call) throws OriginException, InterruptedException {
        return site.ask(kind, Wait.ORIGIN_FAULT, _ -> false, _ -> call.run());
    }

    <T> T once(Call<T> call) throws OriginException, InterruptedException {
        return site.once(kind, _ -> false, _ -> call.run());
    }

    /** Requests the file. An error in response to GET is thrown, except 416, which an empty file causes. */
    EndpointAnswer send(String method, Map<String, String> headers, Purpose purpose)
            throws OriginException, InterruptedException {
        while (true) {
            Signed used = current;
            EndpointAnswer reached = send(used, "", method, headers, purpose);
            int status = reached.answer().status();
            if (status < 400 || status == 416) {
                used.mayExpire.set(true);
                StoredForm.requireFile(reached);
                return reached;
            }
            if (!method.equals("GET")) {
                return reached;
            }
            OriginException failure = failure(reached, used);
            if (!(failure instanceof OriginException.Denied) || !renew(used)) {
                throw failure;
            }
        }
    }

    /** Requests the file whose name has this suffix in addition. */
    EndpointAnswer sibling(String suffix) throws OriginException, InterruptedException {
        return send(current, suffix, "GET", Map.of(), Purpose.ANSWER);
    }

    private EndpointAnswer send(
            Signed signed, String suffix, String method, Map<String, String> headers, Purpose purpose)
            throws OriginException, InterruptedException {
        Map<String, String> all = new LinkedHashMap<>(headers);
        all.putAll(signed.allHeaders());
        HttpUrl url = signed.url;
        EndpointAnswer reached = endpoint.send(method, url.path().substring(1) + suffix + url.query(), all, purpose);
        // Messages omit the query, because it may contain a signature.
        return new EndpointAnswer(reached.answer(), endpoint, url.path(), reached.home(), reached.authentic());
    }

    private OriginException failure(EndpointAnswer reached, Signed sent) throws InterruptedException {
        try (reached) {
            StoreError error = error(reached.answer(), sent);
            String remedy = error.remedy(
                    error.code().isEmpty() ? StoreError.CHECK_CREDENTIALS : "check the credentials' permissions");
            OriginException failure = reached.answer()
                    .failure(reached.path()
                            + (error.reason().isEmpty() ? "" : " (" + error.reason() + ")")
                            + (remedy.isEmpty() ? "" : ": " + remedy));

            return error.hasExpired() ? new OriginException.Denied(String.valueOf(failure.getMessage())) : failure;
        }
    }

    private static StoreError error(HttpAnswer answer, Signed sent) throws InterruptedException {
        String body;
        try {
            body = new String(answer.body(ERROR_BYTES_MAX), StandardCharsets.UTF_8);
        } catch (OriginException e) {
            body = "";
        }
        return StoreError.parse(
                answer.status(),
                answer.header("x-ms-error-code").orElse(""),
                StoreError.withoutSecrets(body, sent.url.query(), sent.allHeaders()));
    }

    /** Returns whether there is a newer URL than this one. */
    private boolean renew(Signed refused) throws InterruptedException {
        renewing.lockInterruptibly();
        try {
            if (current.equals(refused) && renewal.isPresent() && refused.mayExpire.getAndSet(false)) {
                renewal.get().next().flatMap(this::sameFile).ifPresent(next -> current = next);
            }
            return !current.equals(refused);
        } finally {
            renewing.unlock();
        }
    }

    private Optional<Signed> sameFile(FileLink link) {
        try {
            return Optional.of(HttpUrl.typed(link.url()))
                    .filter(url ->
                            url.site().equals(url().site()) && url.path().equals(url().path()) && mayReplace.test(link))
                    .map(url -> new Signed(url, link.headers(), new AtomicBoolean()));
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }
}
