package ringpull.origin.http;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Repository;
import ringpull.core.limits.TestClock;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.tls.Pem;
import ringpull.core.tls.TestCertificates;
import ringpull.origin.OriginContract;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.RequestKind;

/**
 * Hostile servers, and surroundings whose time, names and authorities belong to the test. Here 127.0.0.2 counts as a
 * public address, the rest of loopback as what it is.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
public abstract class HttpFixture {
    protected static final String PUBLIC = "127.0.0.2";
    protected static final byte[] BYTES = OriginContract.random(100_000);

    static final RequestKind KIND = RequestKind.lookup(new Repository("registry.test", "team/app"), "v1");

    private final Deque<AutoCloseable> open = new ArrayDeque<>();

    /** The address of each name, or several with spaces between them. */
    protected final Map<String, String> names = new HashMap<>();

    protected final List<Duration> pauses = new ArrayList<>();
    protected volatile Instant now = Instant.parse("2026-01-01T00:00:00Z");
    protected InstantSource clock = () -> now;
    private final TestClock time = new TestClock(Timeouts.STRETCHED.withStandard(
            Wait.ORIGIN_PAUSE,
            Wait.ORIGIN_PROBE_INTERVAL,
            Wait.ORIGIN_FAULT_BRIEF,
            Wait.ORIGIN_FAULT_RUNTIME,
            Wait.ORIGIN_FAULT));
    protected Timeouts timeouts = time.timeouts();
    protected Proxies proxies = Proxies.NONE;
    private TestCertificates certificates;
    private TestCertificates.Issued certificate;

    @BeforeAll
    protected void issue(@TempDir Path folder) {
        certificates = TestCertificates.in(folder);
        certificate = certificates.issue("server", "DNS:*.test", "DNS:auth.docker.io", "IP:127.0.0.1", "IP:" + PUBLIC);
    }

    @AfterEach
    protected void closeAll() throws Exception {
        while (!open.isEmpty()) {
            open.pop().close();
        }
        names.clear();
        pauses.clear();
        timeouts = time.timeouts();
        proxies = Proxies.NONE;
        clock = () -> now;
    }

    protected final <T extends AutoCloseable> T closing(T resource) {
        open.push(resource);
        return resource;
    }

    protected static byte[] gzip(byte[] bytes) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (GZIPOutputStream gzip = new GZIPOutputStream(out)) {
            gzip.write(bytes);
        }
        return out.toByteArray();
    }

    /** Plain HTTP on 127.0.0.1. */
    protected final HostileServer plain(HostileServer.Handler handler) throws IOException {
        return closing(HostileServer.plain(handler));
    }

    /** TLS that every {@code *.test} name, Docker Hub's token server and these addresses may use. */
    protected final HostileServer tls(String address, HostileServer.Handler handler) throws Exception {
        return tls(address, 0, handler);
    }

    protected final HostileServer tls(String address, int port, HostileServer.Handler handler) throws Exception {
        return closing(HostileServer.tls(address, port, certificate, handler));
    }

    protected final HttpEnvironment httpEnvironment() throws IOException {
        List<X509Certificate> authorities = Pem.certificates(certificates.ca());
        return new HttpEnvironment(
                clock,
                this::pause,
                this::resolve,
                address -> address.getHostAddress().equals(PUBLIC) || PublicAddress.test(address),
                new Authorities(() -> authorities),
                proxies,
                timeouts);
    }

    /** Endpoints that the configuration names. */
    final Endpoints endpoints(URI... urls) throws IOException {
        HttpEnvironment httpEnvironment = httpEnvironment();
        HttpPools pools = closing(new HttpPools("[[table]]", httpEnvironment));
        HttpPool pool =
                pools.named(new Trust(Map.of(), httpEnvironment.authorities()::context), httpEnvironment.proxies());
        List<HttpEndpoint> endpoints = new ArrayList<>();
        for (URI url : urls) {
            endpoints.add(new HttpEndpoint(HttpUrl.of(url), pool));
        }
        return new Endpoints(pools, new Failover<>(endpoints, httpEnvironment));
    }

    private void pause(Duration duration) {
        pauses.add(duration);
        pass(duration);
    }

    protected final void pass(Duration duration) {
        now = now.plus(duration);
        time.advance(duration);
    }

    private List<InetAddress> resolve(String host) throws UnknownHostException {
        String addresses = names.get(host);
        if (addresses == null && !Character.isDigit(host.charAt(host.length() - 1))) {
            throw new UnknownHostException(host);
        }
        List<InetAddress> all = new ArrayList<>();
        for (String address : (addresses == null ? host : addresses).split(" ", -1)) {
            all.add(InetAddress.getByName(address));
        }
        return all;
    }

    /** What an origin needs that only reads one blob over HTTP. */
    record Endpoints(HttpPools pools, Failover<HttpEndpoint> all) {
        OriginStream open(long offset) throws OriginException, InterruptedException {
            return open(offset, OptionalLong.empty());
        }

        /** Asks for something small; returns the status. */
        int ask() throws OriginException, InterruptedException {
            return all.ask(KIND, endpoint -> {
                try (EndpointAnswer answer = endpoint.send("GET", "tag", Map.of(), HttpEndpoint.Purpose.ANSWER)) {
                    return answer.answer().status();
                }
            });
        }

        /** @param known how large the blob is, as somebody else says */
        OriginStream open(long offset, OptionalLong known) throws OriginException, InterruptedException {
            return all.ask(KIND, endpoint -> HttpContent.open(blob(endpoint, Map.of()), offset, known));
        }

        OriginStream openRun(ByteRange run, Map<String, String> headers) throws OriginException, InterruptedException {
            return all.once(
                    KIND,
                    _ -> false,
                    endpoint -> HttpContent.openRun(blob(endpoint, headers), run, OptionalLong.empty()));
        }

        private static HttpContent.Get blob(HttpEndpoint endpoint, Map<String, String> more) {
            return (method, headers, purpose) -> {
                Map<String, String> all = new HashMap<>(more);
                all.putAll(headers);
                return endpoint.send(method, "blob", all, purpose);
            };
        }
    }
}
