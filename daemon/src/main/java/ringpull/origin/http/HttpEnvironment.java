package ringpull.origin.http;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.function.Predicate;

/**
 * What requests take from outside; tests bring their own.
 *
 * @param names name to addresses; blocks
 * @param publicAddress which addresses a host may have that the configuration does not name
 * @param authorities of this host, for servers whose authorities the configuration does not name
 * @param proxies of this host, for servers whose proxy the configuration does not name
 */
public record HttpEnvironment(
        InstantSource clock,
        Pause pause,
        NameLookup names,
        Predicate<InetAddress> publicAddress,
        Authorities authorities,
        Proxies proxies,
        Timeouts timeouts) {
    /** @throws IllegalArgumentException if the environment names a proxy that cannot be used */
    public static HttpEnvironment real() {
        return new HttpEnvironment(
                InstantSource.system(),
                Thread::sleep,
                host -> List.of(InetAddress.getAllByName(host)),
                PublicAddress::test,
                Authorities.ofThisHost(System.getenv()),
                Proxies.of(System.getenv()),
                Timeouts.DEFAULT);
    }

    public interface Pause {
        void sleep(Duration duration) throws InterruptedException;
    }

    public interface NameLookup {
        List<InetAddress> resolve(String host) throws UnknownHostException;

        /** The system's look-up has no timeout and no interruption, so it gets a thread of its own. */
        default Future<List<InetAddress>> start(String host) {
            FutureTask<List<InetAddress>> lookUp = new FutureTask<>(() -> resolve(host));
            Thread.ofVirtual().name("dns").start(lookUp);
            return lookUp;
        }
    }

    /**
     * @param name until a name is resolved
     * @param connect until one of a host's addresses has answered, and again for the TLS handshake
     * @param answer for a question up to the body of its answer, and again for that body
     * @param early the same where another endpoint is left to ask
     * @param content until the first byte of a blob: a cache may load all of it before
     * @param silence between two bytes of a blob
     * @param pool until a connection is free
     * @param floor the least that a body brings, or its endpoint is left for the next one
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
     * A rate that every window of waiting must reach; time in which nobody reads does not count. One MiB a minute by
     * default: a body that drips for hours would hold a fetch and all its clients.
     */
    public record Floor(long bytes, Duration window) {}
}
