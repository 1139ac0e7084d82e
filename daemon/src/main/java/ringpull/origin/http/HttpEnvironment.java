package ringpull.origin.http;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.function.Predicate;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.text.Remedy;
import ringpull.origin.Pauses;

/**
 * The external dependencies of requests, which tests replace.
 *
 * @param names a blocking DNS lookup
 * @param publicAddress the addresses that are allowed for hosts that are not configured
 * @param authorities this host's CAs, for servers without a configured CA
 * @param proxies this host's proxies, for servers without a configured proxy
 * @param waiting the open requests of all pools that use this environment
 */
public record HttpEnvironment(
        InstantSource clock,
        Retry.Sleep pause,
        NameLookup names,
        Predicate<InetAddress> publicAddress,
        Authorities authorities,
        Proxies proxies,
        Timeouts timeouts,
        WaitingRequests waiting,
        Pauses pauses) {

    public HttpEnvironment(
            InstantSource clock,
            Retry.Sleep pause,
            NameLookup names,
            Predicate<InetAddress> publicAddress,
            Authorities authorities,
            Proxies proxies,
            Timeouts timeouts) {
        this(
                clock,
                pause,
                names,
                publicAddress,
                authorities,
                proxies,
                timeouts,
                new WaitingRequests(timeouts),
                new Pauses(timeouts));
    }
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
                Timeouts.STANDARD);
    }

    /** Runs {@link Retry#call} with this way to sleep. */
    public <T, E extends Exception> T retry(
            Retry.Call<T, E> call, Function<Exception, Optional<Retry.Temporary>> classify)
            throws E, InterruptedException {
        return new Retry(timeouts).call(pause, call, classify);
    }

    public interface NameLookup {
        List<InetAddress> resolve(String host) throws UnknownHostException;

        /** The system resolver has no timeout and cannot be interrupted, so it runs on its own thread. */
        default Future<List<InetAddress>> start(String host) {
            return Tasks.start("dns", () -> resolve(host));
        }
    }

    public HttpEnvironment with(Timeouts other) {
        return new HttpEnvironment(clock, pause, names, publicAddress, authorities, proxies, other);
    }

    /** Returns an environment that uses the ring's pauses. */
    public HttpEnvironment with(Pauses shared) {
        return new HttpEnvironment(clock, pause, names, publicAddress, authorities, proxies, timeouts, waiting, shared);
    }
}
