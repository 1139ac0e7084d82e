package ringpull.origin.http;

import com.google.common.io.ByteStreams;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.net.SocketException;
import java.net.URI;
import java.net.UnknownHostException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import javax.net.ssl.SSLException;
import org.apache.hc.client5.http.ClientProtocolException;
import org.apache.hc.client5.http.ConnectTimeoutException;
import org.apache.hc.client5.http.classic.methods.HttpUriRequestBase;
import org.apache.hc.client5.http.config.RequestConfig;
import org.apache.hc.client5.http.impl.classic.CloseableHttpClient;
import org.apache.hc.client5.http.impl.classic.HttpClients;
import org.apache.hc.client5.http.impl.io.PoolingHttpClientConnectionManager;
import org.apache.hc.client5.http.protocol.HttpClientContext;
import org.apache.hc.core5.http.ClassicHttpResponse;
import org.apache.hc.core5.http.ConnectionRequestTimeoutException;
import org.apache.hc.core5.http.HttpHost;
import org.apache.hc.core5.http.MessageConstraintException;
import org.apache.hc.core5.http.NoHttpResponseException;
import org.apache.hc.core5.http.io.entity.InputStreamEntity;
import org.apache.hc.core5.io.CloseMode;
import org.apache.hc.core5.net.URIAuthority;
import org.apache.hc.core5.util.TimeValue;
import org.apache.hc.core5.util.Timeout;
import ringpull.core.limits.Hedge;
import ringpull.core.limits.Job;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.RunningTime;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginException;

/**
 * Connections that share one {@link Egress}, so that its rules also hold for reused connections. Sends single requests, without
 * redirects, cookies, decompression or authentication. It repeats a request that seems lost, as {@link WaitingRequests} allows, but
 * none that has failed. Calls block; an interrupt aborts the request. Thread-safe.
 */
public final class HttpPool {
    private static final URI ANY = URI.create("/");
    private static final Set<Integer> BUSY = Set.of(408, 409, 423, 425, 429);

    private final Egress egress;
    private final ProxyRoutes routes;
    private final String table;
    private final boolean verified;
    private final InstantSource clock;
    private final Timeouts timeouts;
    private final ScheduledThreadPoolExecutor deadlines;
    private final SilentSites silentSites;
    private final WaitingRequests waitingRequests;
    private final PoolingHttpClientConnectionManager connections;
    private final CloseableHttpClient client;
    private volatile boolean isClosed;

    /**
     * @param table the configuration table that names CAs
     * @param deadlines cancels requests that time out; not closed by this pool
     */
    HttpPool(
            Egress egress,
            Trust trust,
            Proxies proxies,
            int connectionsPerHost,
            String table,
            HttpEnvironment httpEnvironment,
            ScheduledThreadPoolExecutor deadlines) {
        this.egress = egress;
        this.routes = new ProxyRoutes(proxies);
        this.table = table;
        this.verified = trust.verified();
        this.clock = httpEnvironment.clock();
        this.timeouts = httpEnvironment.timeouts();
        this.deadlines = deadlines;
        this.silentSites = new SilentSites(clock);
        this.waitingRequests = httpEnvironment.waiting();
        this.connections = Connections.manager(egress, trust, timeouts, connectionsPerHost);
        this.client = HttpClients.custom()
                .setConnectionManager(connections)
                .setRoutePlanner(routes)
                .setUserAgent("ringpull")
                .disableRedirectHandling()
                .disableAutomaticRetries()
                .disableContentCompression()
                .disableCookieManagement()
                .disableAuthCaching()
                .disableConnectionState()
                .build();
    }

    /** Sends a request and returns when the headers have arrived. */
    public HttpAnswer send(HttpRequestSpec question) throws OriginException, InterruptedException {
        HttpUrl url = question.url();
        egress.check(url);
        Optional<OriginException> silence = silentSites.skip(url.site()).filter(cause -> !triesDespite(cause));
        if (silence.isPresent()) {
            if (silentSites.mayProbe(url.site())) {
                Thread.ofVirtual().name("origin-probe").start(() -> probe(question));
            }
            throw silence.get().withMessage(silence.get().getMessage() + ", a moment ago");
        }
        Instant asked = clock.instant();
        RunningTime.Stopwatch watch = timeouts.clock().start();
        try {
            return question.isRepeatable(timeouts) ? firstAnswer(question) : exchange(question);
        } catch (OriginException e) {
            // Content may start late, and the timeout of a probe is too short to tell a slow site from a silent one.
            if (e.isOutage() && question.maxWait().equals(maxWait()) && !watch.wasDelayed()) {
                silentSites.silent(url.site(), asked, e);
            }
            throw e;
        } catch (RejectedExecutionException e) {
            throw OriginException.stopping(e);
        }
    }

    /** A site that accepts connections may be back and only slow. So the first attempt to resolve a tag or a branch is never skipped. */
    private static boolean triesDespite(OriginException silence) {
        Throwable cause = silence.getCause();
        boolean hadNoConnection = cause == null // the host is unknown
                || cause instanceof ConnectException
                || cause instanceof ConnectTimeoutException
                || cause instanceof NoRouteToHostException;
        return !hadNoConnection
                && ResponseWatch.current()
                        .filter(lookup -> lookup.mayChange() && !lookup.hasFailed())
                        .isPresent();
    }

    /** Returns the first response to a request or its repetitions. Only the request's own failure ends the wait. */
    private HttpAnswer firstAnswer(HttpRequestSpec question) throws OriginException, InterruptedException {
        try (WaitingRequests.Waiting waiting = waitingRequests.begin(question);
                var hedge =
                        new Hedge<HttpAnswer, OriginException>(OriginException.class, HttpAnswer::close, timeouts)) {
            hedge.add(Hedge.Attempt.silentIf(() -> waiting.claimRepeat(0), () -> Optional.of(exchange(question))));
            for (int i = 0; i < WaitingRequests.REPEATS_MAX; i++) {
                hedge.add(Hedge.Attempt.silentIf(() -> true, () -> {
                    Optional<HttpAnswer> answer = repeat(question);
                    answer.ifPresent(_ -> waiting.overtaken());
                    return answer;
                }));
            }
            return hedge.take().orElseThrow();
        }
    }

    /**
     * Returns empty after a failure that the first request may have caused: a cache is still working on it, or it has used up a blob's
     * signed URL.
     */
    private Optional<HttpAnswer> repeat(HttpRequestSpec question) throws InterruptedException {
        try {
            closeIdle(); // a gateway that has dropped one connection may have dropped the idle ones too
            HttpAnswer answer = exchange(question);
            int status = answer.status();
            boolean isUsedUp = question.mayStartLate(timeouts) && (status == 403 || status == 410);
            if (status < 500 && !BUSY.contains(status) && !isUsedUp) {
                return Optional.of(answer);
            }
            answer.close();
        } catch (OriginException | RejectedExecutionException e) {
            // The first request continues.
        }
        return Optional.empty();
    }

    /** Ends a {@link #watchBody}. */
    interface BodyWatch extends AutoCloseable {
        @Override
        void close();
    }

    /**
     * Repeats a request whose body has stalled near its beginning. If the repetition gets further, the stalled request is aborted, so
     * that its caller retries. The two bodies are never combined, because they may be of different versions.
     */
    BodyWatch watchBody(HttpRequestSpec question, int status, LongSupplier receivedBytes, Runnable abort) {
        if (!question.isRepeatable(timeouts)) {
            return () -> {};
        }
        WaitingRequests.Waiting waiting = waitingRequests.begin(question);
        Queue<Thread> repeats = new ConcurrentLinkedQueue<>();
        AtomicLong overtakenAt = new AtomicLong(-1);
        AtomicInteger pollsSince = new AtomicInteger();
        Runnable poll = () -> {
            long offset = receivedBytes.getAsLong();
            if (overtakenAt.get() == offset) {
                // A cache releases all waiting bodies at once, so this one gets a whole interval to begin too.
                if (pollsSince.incrementAndGet() == 2 && waiting.overtaken()) {
                    abort.run();
                }
            } else if (waiting.claimRepeat(offset)) {
                repeats.add(Thread.ofVirtual().name("origin-repeat").start(() -> {
                    if (delivers(question, status, offset + 1)) {
                        pollsSince.set(0);
                        overtakenAt.set(offset);
                    }
                }));
            }
        };
        try {
            ScheduledFuture<?> polls =
                    watch(poll, timeouts.of(Wait.ORIGIN_REPEAT).dividedBy(20));
            return () -> {
                polls.cancel(false);
                waiting.close();
                repeats.forEach(Thread::interrupt);
            };
        } catch (RejectedExecutionException e) {
            return waiting::close; // the pool is closed, so the read fails
        }
    }

    /** Whether a repetition of the request gets this status, and at least so many bytes. */
    private boolean delivers(HttpRequestSpec question, int status, long bytes) {
        try (HttpAnswer answer = repeat(question).orElse(null)) {
            if (answer == null || answer.status() != status) {
                return false;
            }
            ByteStreams.skipFully(answer.stream(), bytes);
            return true;
        } catch (IOException | InterruptedException e) {
            return false;
        }
    }

    /** Asks with HEAD for the URL of a skipped request, because a proxy may answer for other URLs while its backend hangs. */
    private void probe(HttpRequestSpec skipped) {
        try {
            exchange(new HttpRequestSpec(
                            "HEAD", skipped.url(), skipped.headers(), Optional.empty(), timeouts.of(Wait.ORIGIN_EARLY)))
                    .close();
        } catch (OriginException | InterruptedException | IllegalStateException | RejectedExecutionException e) {
            // The site is still down, or the pool was closed.
        }
    }

    private HttpAnswer exchange(HttpRequestSpec question) throws OriginException, InterruptedException {
        HttpUrl url = question.url();
        HttpUriRequestBase request = request(question);
        HttpHost host = new HttpHost(url.scheme(), url.host(), url.port());
        ScheduledFuture<?> deadline = deadline(request, question.maxWait());
        try {
            HttpClientContext context = routes.context(url);
            ClassicHttpResponse response = client.executeOpen(host, request, context);
            boolean isOfProxy = routes.isOfProxy(url, context);
            silentSites.answered(url.site(), !isOfProxy);
            if (isOfProxy) {
                response.close();
                throw new OriginException.Unreachable(url + " is unreachable: the proxy answered " + response.getCode())
                        .asOutage(response.getCode() >= 500); // otherwise it refuses this daemon
            }
            ResponseWatch.current().ifPresent(lookup -> lookup.responded(Duration.ZERO));
            return new HttpAnswer(this, question, request, response);
        } catch (IOException e) {
            if (isLostConnection(e)
                    && !request.isCancelled()
                    && !Thread.currentThread().isInterrupted()) {
                // After an outage the other idle connections are dead too, and each would cost one attempt.
                connections.closeIdle(TimeValue.ZERO_MILLISECONDS);
            }
            throw failure(url, e, request.isCancelled());
        } catch (IllegalStateException e) {
            if (isClosed) {
                throw OriginException.stopping(e);
            }
            // The HTTP client may throw this on an interrupt, or on a timeout while it connects.
            if (!(e instanceof CancellationException || request.isCancelled())) {
                throw e;
            }
            throw failure(url, new InterruptedIOException(e.toString()), request.isCancelled());
        } finally {
            deadline.cancel(false);
        }
    }

    /** Whether the other end closed or reset a connection that was established. */
    private static boolean isLostConnection(IOException e) {
        return e instanceof NoHttpResponseException
                || (e instanceof SocketException
                        && !(e instanceof ConnectException || e instanceof NoRouteToHostException));
    }

    /** Builds the request without {@link URI}, which rejects URLs that servers accept. */
    private HttpUriRequestBase request(HttpRequestSpec question) {
        HttpUrl url = question.url();
        HttpUriRequestBase request = new HttpUriRequestBase(question.method(), ANY);
        request.setScheme(url.scheme());
        request.setAuthority(new URIAuthority(url.host(), url.explicitPort()));
        request.setPath(url.path() + url.query());
        request.setConfig(RequestConfig.custom()
                .setConnectionRequestTimeout(Timeout.of(timeouts.of(Wait.ORIGIN_POOL)))
                .setResponseTimeout(Timeout.of(question.maxWait()))
                .setAuthenticationEnabled(false)
                .setProtocolUpgradeEnabled(false)
                .build());
        routes.authorization(url).ifPresent(value -> request.setHeader("Proxy-Authorization", value));
        question.headers().forEach(request::setHeader);
        request.setHeader("Accept-Encoding", "identity");
        question.body().ifPresent(body -> {
            if (!body.mediaType().isEmpty()) {
                request.setHeader("Content-Type", body.mediaType());
            }
            request.setEntity(new InputStreamEntity(body.content().get(), body.lengthBytes(), null));
        });
        return request;
    }

    /** Whether this URL's site has responded within the last seconds. */
    boolean hasJustAnswered(HttpUrl url) {
        return silentSites.hasJustAnswered(url.site());
    }

    /** The timeout for response headers. */
    public Duration maxWait() {
        return timeouts.of(Wait.ORIGIN_ANSWER);
    }

    /** Whether TLS connections authenticate the server. */
    boolean isVerified() {
        return verified;
    }

    InstantSource clock() {
        return clock;
    }

    Timeouts timeouts() {
        return timeouts;
    }

    /** Aborts the request unless the deadline is cancelled in time. */
    ScheduledFuture<?> deadline(HttpUriRequestBase request, Duration maxWait) {
        return deadlines.schedule(request::cancel, maxWait.toMillis(), TimeUnit.MILLISECONDS);
    }

    /** Runs a check periodically until it is cancelled. */
    ScheduledFuture<?> watch(Runnable poll, Duration pause) {
        long millis = Math.max(1, pause.toMillis());
        return deadlines.scheduleWithFixedDelay(
                new Job("origin-poll").guard(poll), millis, millis, TimeUnit.MILLISECONDS);
    }

    /**
     * Converts an exception of the HTTP client. The server's text is left out of the message, because it may echo a credential.
     *
     * @param overdue whether the deadline cancelled the request
     */
    OriginException failure(HttpUrl site, IOException e, boolean overdue) throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        if (overdue) {
            return new OriginException.Unreachable(site + " did not answer in time (timeout)", e);
        }
        return switch (e) {
            case Egress.AddressRefused refused -> new OriginException.Forbidden(String.valueOf(refused.getMessage()));
            case UnknownHostException unknown -> new OriginException.Unreachable(site + ": " + unknown.getMessage());
            case SSLException tls -> new TlsFailure(site, table, tls).toException();
            case ConnectionRequestTimeoutException busy ->
                new OriginException.Unreachable("no connection to " + site + " became free in time", busy)
                        .asOutage(false);
            case MessageConstraintException limits ->
                new OriginException.Malformed(site + " sent headers that exceed the limit of " + Connections.HEADERS_MAX
                        + " lines of " + Connections.HEADER_LINE_BYTES_MAX + " bytes");
            case ClientProtocolException protocol ->
                new OriginException.Malformed(site + " sent a response that is not HTTP/1.1");
            case InterruptedIOException timeout ->
                new OriginException.Unreachable(site + " did not answer in time (timeout)", timeout);
            default -> new OriginException.Unreachable(site + " is unreachable: " + e.getMessage(), e);
        };
    }

    void closeIdle() {
        connections.closeIdle(TimeValue.ZERO_MILLISECONDS);
    }

    /** Closes every connection, also those in use. */
    void close() {
        isClosed = true;
        client.close(CloseMode.IMMEDIATE);
    }
}
