package ringpull.origin.http;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.function.Predicate;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Tasks;
import ringpull.core.text.Remedy;

/**
 * The external dependencies of requests, which tests replace.
 *
 * @param names a blocking DNS lookup
 * @param publicAddress the addresses that are allowed for hosts that are not configured
 * @param authorities this host's CAs, for servers without a configured CA
 * @param proxies this host's proxies, for servers without a configured proxy
 */
public record HttpEnvironment(
        InstantSource clock,
        Retry.Sleep pause,
        NameLookup names,
        Predicate<InetAddress> publicAddress,
        Authorities authorities,
        Proxies proxies,
        Timeouts timeouts) {
    /** @throws IllegalArgumentException if the environment names a proxy that cannot be used */
    public static HttpEnvironment real() {
        return real(System.getenv(), Remedy.REMOVE_VARIABLE.toString());
    }

    /**
     * The same with these environment variables.
     *
     * @param removal how the user removes a variable, for messages
     */
    public static HttpEnvironment real(Map<String, String> variables, String removal) {
        return new HttpEnvironment(
                InstantSource.system(),
                Thread::sleep,
                host -> List.of(InetAddress.getAllByName(host)),
                PublicAddress::test,
                Authorities.ofThisHost(variables),
                Proxies.of(variables, removal),
                Timeouts.DEFAULT);
    }

    /** Runs {@link Retry#call} with this clock and this way to sleep. */
    public <T, E extends Exception> T retry(
            Retry policy, Retry.Call<T, E> call, Function<Exception, Optional<Duration>> retryAfter)
            throws E, InterruptedException {
        return policy.call(clock, pause, call, retryAfter);
    }

    public interface NameLookup {
        List<InetAddress> resolve(String host) throws UnknownHostException;

        /** The system resolver has no timeout and cannot be interrupted, so it runs on its own thread. */
        default Future<List<InetAddress>> start(String host) {
            return Tasks.start("dns", () -> resolve(host));
        }
    }

    /**
     * @param name for a DNS lookup
     * @param connect for connecting to one of a host's addresses, and again for the TLS handshake
     * @param answer for the response headers, and again for the body
     * @param early replaces {@code answer} while another endpoint is left to try
     * @param content for the first byte of a blob; a cache may download all of it first
     * @param silence between two bytes of a blob
     * @param pool for a free connection
     * @param floor the minimum rate of a body, below which the next endpoint is tried
     */
    public record Timeouts(
            Duration name,
            Duration connect,
            Duration answer,
            Duration early,
            Duration content,
            Duration silence,
            Duration pool,
            Floor floor) {
        public static final Timeouts DEFAULT = new Timeouts(
                Duration.ofSeconds(5),
                Duration.ofSeconds(5),
                Duration.ofSeconds(30),
                Duration.ofSeconds(4),
                Duration.ofMinutes(15),
                Duration.ofSeconds(20),
                Duration.ofSeconds(10),
                new Floor(1 << 20, Duration.ofSeconds(60)));
    }

    /**
     * A minimum rate per window of waiting time; time in which nothing reads does not count. The default is 1 MiB per minute,
     * because a very slow body would block a download and all its clients for hours.
     */
    public record Floor(long bytes, Duration window) {}
}
