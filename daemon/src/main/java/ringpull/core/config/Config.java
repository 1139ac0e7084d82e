package ringpull.core.config;

import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The parsed configuration file, with one record per table. {@code systemd/ringpull.toml} documents every key. */
public record Config(
        Node node,
        Peer peer,
        Ring ring,
        Store store,
        Users users,
        Mirror mirror,
        List<Registry> registries,
        Hub hub,
        Urls urls,
        List<Path> libraries,
        List<Path> shares,
        List<Policy> policies,
        GatewayConfig gateway,
        Handoff handoff,
        Limits limits,
        Helper helper,
        Containerd containerd,
        Unpack unpack,
        Nvmeof nvmeof,
        PrefetchConfig prefetch,
        Metrics metrics,
        LogSettings log) {
    /**
     * @param libraries folders whose files are shared with the ring
     * @param shares folders on file systems that are the same on all nodes
     */
    public Config {
        registries = List.copyOf(registries);
        libraries = List.copyOf(libraries);
        shares = List.copyOf(shares);
        policies = List.copyOf(policies);
    }

    /**
     * @param name display name; defaults to the host name
     * @param state directory for blobs, index and identity
     * @param controlSocket Unix socket for the command line
     * @param labels for a {@link NodeSelector}
     * @param stopGrace how long responses in progress may continue after SIGTERM; if empty, that depends on the client
     */
    public record Node(
            String name,
            Path state,
            Path controlSocket,
            String rack,
            String zone,
            Map<String, String> labels,
            Optional<Duration> stopGrace) {}

    /**
     * @param address an IP address, interface name or CIDR. If empty, the source address of the route to the first seed
     *     is used, or loopback if there are no seeds
     * @param hostAddress the variable RINGPULL_ADDRESS: where a load balancer among the seeds reaches this node
     * @param tls certificate, key and CA for both peer ports
     * @param secret alternative to {@code tls}: the secret from which this member derives its certificate
     * @param insecure allows the peer ports to listen on other addresses than loopback without certificates
     * @param data whether the data port is encrypted; without certificates it never is
     * @param io the I/O mechanism of the data port
     * @param dscp marks the packets that the data port sends
     */
    public record Peer(
            Optional<String> address,
            Optional<String> hostAddress,
            int controlPort,
            int dataPort,
            Optional<Tls> tls,
            Optional<Secret> secret,
            boolean insecure,
            Data data,
            Io io,
            int dscp,
            Rdma rdma) {
        /** Returns whether members authenticate with certificates, either from PEM files or derived from the secret. */
        public boolean certified() {
            return tls.isPresent() || secret.isPresent();
        }
    }

    /**
     * @param addresses RDMA device addresses in the format of {@link Peer#address}; empty disables RDMA
     * @param port the listening port, in RDMA's own port space
     * @param memoryBytes limit for pinned memory
     * @param maxWait timeout for a connection attempt or an operation, after which TCP is used
     * @param spin how long a thread polls for completions before it sleeps; zero disables polling
     * @param trafficClass the traffic class of RoCE packets; 0 keeps the host's default
     */
    public record Rdma(
            List<String> addresses, int port, long memoryBytes, Duration maxWait, Duration spin, int trafficClass) {
        public Rdma {
            addresses = List.copyOf(addresses);
        }

        public boolean wanted() {
            return !addresses.isEmpty();
        }
    }

    /** Whether blob data is encrypted between members. */
    public enum Data {
        TLS,
        PLAIN
    }

    /**
     * Paths of PEM files.
     *
     * @param revoked file with the fingerprints of revoked certificates
     */
    public record Tls(Path cert, Path key, Path ca, Optional<Path> revoked) {}

    /**
     * The ring's secret.
     *
     * @param ca PEM file with additional trusted CAs
     * @param revoked file with the fingerprints of revoked certificates
     */
    public record Secret(Path file, Optional<Path> ca, Optional<Path> revoked) {}

    /**
     * Netty's native transports. {@code AUTO} selects the one that is fastest in the benchmarks and available on this
     * host.
     */
    public enum Io {
        AUTO,
        EPOLL,
        IO_URING,
        NIO
    }

    /**
     * @param cluster the ring's name; rings with different names never merge
     * @param seeds each is {@code host:port} or {@code host} (all addresses of a name are used), {@code file:/path}
     *     with one such seed per line, {@code lb://host:port} for a load balancer, or {@code srv:_service._tcp.domain}
     * @param announce which members receive this node's inventory
     * @param weight this node's weight in rendezvous hashing, from 0 to 100
     * @param remoteCommands whether this node carries out the commands of other members
     */
    public record Ring(String cluster, List<String> seeds, Announce announce, int weight, boolean remoteCommands) {
        public Ring {
            seeds = List.copyOf(seeds);
        }

        public Ring withSeeds(List<String> others) {
            return new Ring(cluster, others, announce, weight, remoteCommands);
        }
    }

    /** Whether a node sends its inventory to all members, or only to those in its zone. */
    public enum Announce {
        CLUSTER,
        ZONE
    }

    /**
     * @param quota maximum disk space for blobs
     * @param minFree space to keep free on the file system. If empty, the store chooses it
     * @param scrub interval within which every stored blob is verified again; zero disables scrubbing
     * @param maxBlobs maximum number of blobs
     * @param isQuotaDefault whether the quota was not configured, and so limits only the cache
     */
    public record Store(Space quota, Optional<Space> minFree, Duration scrub, int maxBlobs, boolean isQuotaDefault) {
        public static final int DEFAULT_MAX_BLOBS = 2_000_000;

        /** A store that may fill the file system, and is never scrubbed. */
        public static final Store UNLIMITED =
                new Store(new Space.Share(1), Optional.of(new Space.Bytes(0)), Duration.ZERO);

        public Store(Space quota, Optional<Space> minFree, Duration scrub) {
            this(quota, minFree, scrub, DEFAULT_MAX_BLOBS, false);
        }
    }

    /**
     * The role for ordinary users.
     *
     * @param groups names or numbers of the groups that have it, or {@code *} for everybody. Empty disables the role
     * @param share the limit for each user. A fraction refers to the store's quota
     */
    public record Users(List<String> groups, Space share) {
        private static final String SOCKET_SUFFIX = ".user";

        public Users {
            groups = List.copyOf(groups);
        }

        public boolean admitsEverybody() {
            return groups.contains("*");
        }

        /** The inverse of {@link #socket}. A control socket stays as it is. */
        public static Path controlSocket(Path socket) {
            String path = socket.toString();
            return isSocket(socket) ? Path.of(path.substring(0, path.length() - SOCKET_SUFFIX.length())) : socket;
        }

        /** The socket for ordinary users that belongs to a control socket. */
        public static Path socket(Path controlSocket) {
            return Path.of(controlSocket + SOCKET_SUFFIX);
        }

        /** The socket that passes open files of the store. */
        public static Path filesSocket(Path controlSocket) {
            return controlSocket.resolveSibling(controlSocket.getFileName() + ".files");
        }

        public static boolean isSocket(Path socket) {
            return socket.toString().endsWith(SOCKET_SUFFIX);
        }
    }

    /** An amount of disk space: bytes, or a fraction (0 to 1) of the file system's size. */
    public sealed interface Space {
        record Bytes(long bytes) implements Space {}

        record Share(double share) implements Space {}

        /** @throws IllegalArgumentException with the expected form, if the text is neither a size nor a percentage */
        static Space parse(String text) {
            return Values.room(0).apply(text);
        }

        /** Returns the amount in bytes on a file system of this size. */
        default long of(long fileSystemBytes) {
            return switch (this) {
                case Bytes(long bytes) -> bytes;
                case Share(double share) -> (long) (share * fileSystemBytes);
            };
        }
    }

    /**
     * @param isPortStated whether the file has the port, and not only its default applies
     * @param tagStaleLimit maximum age of a tag record that is served while the origin is unreachable; empty if it is not configured
     * @param checkRuntime whether a container runtime that does not use the mirror is a problem
     * @param certsDirectories the container runtimes' {@code certs.d} directories; empty to detect them
     * @param excluded the {@link RegistryPattern patterns} of registries that are never mirrored
     */
    public record Mirror(
            String address,
            int port,
            boolean isPortStated,
            Optional<Duration> tagStaleLimit,
            boolean checkRuntime,
            PrivateAddresses privateAddresses,
            List<Path> certsDirectories,
            List<String> excluded) {
        public Mirror {
            certsDirectories = List.copyOf(certsDirectories);
            excluded = List.copyOf(excluded);
        }

        /** The limit for a name that no node has pinned. */
        public Duration tagStaleMax() {
            return tagStaleLimit.orElse(Duration.ofDays(1));
        }

        /** @param registry in lower case */
        public boolean excludes(String registry) {
            return excluded.stream().anyMatch(pattern -> RegistryPattern.matches(pattern, registry));
        }
    }

    /**
     * A configured registry. Unless its name has a wildcard, it may use any address and plain HTTP.
     *
     * @param name as it appears in image references, or a {@link RegistryPattern}
     * @param endpoints base URLs in the order in which they are tried; empty for those of {@link RegistryHosts}
     * @param ca PEM file with CAs to trust for these endpoints, in addition to the system's
     * @param certificate client certificate for mutual TLS
     * @param tokenRealm the only token server outside the endpoints' hosts that may receive the credential
     * @param proxy used for all requests; overrides the proxy environment variables
     * @param inheritsCredentials whether the client certificate and the headers of {@link RegistryHosts} are used
     */
    public record Registry(
            String name,
            List<URI> endpoints,
            Optional<Credential> credential,
            Optional<Path> dockerConfig,
            Optional<Path> ca,
            Optional<ClientCertificate> certificate,
            Optional<URI> tokenRealm,
            Optional<Proxy> proxy,
            Access access,
            boolean inheritsCredentials) {
        public Registry {
            endpoints = List.copyOf(endpoints);
        }

        /** This table without anything that identifies this node to the registry. */
        public Registry withoutCredentials() {
            return new Registry(
                    name,
                    endpoints,
                    Optional.empty(),
                    Optional.empty(),
                    ca,
                    Optional.empty(),
                    tokenRealm,
                    proxy,
                    access,
                    false);
        }
    }

    /** The credentials that clients may present for content that this node may not pull itself. */
    public enum Access {
        /** {@link #BASIC} for Amazon ECR, whose passwords are short-lived tokens, and otherwise {@link #TOKEN}. */
        AUTO,
        /** Bearer tokens, which the registry's token server issues for one repository and a few minutes. */
        TOKEN,
        /** Bearer tokens and passwords. */
        BASIC
    }

    /**
     * @param endpoints base URLs of the model hub, in the order in which they are tried
     * @param networks allowed networks of remote clients; if empty, the port is not opened
     * @param port the port for those clients
     * @param published patterns of the published names that are served as models
     */
    public record Hub(List<URI> endpoints, List<AddressRange> networks, int port, List<String> published) {
        public Hub {
            endpoints = List.copyOf(endpoints);
            networks = List.copyOf(networks);
            published = List.copyOf(published);
        }
    }

    /** Paths of PEM files. */
    public record ClientCertificate(Path cert, Path key) {}

    /** @param url may contain a user name and password, which are never printed */
    public record Proxy(URI url) {
        @Override
        public String toString() {
            return "Proxy[" + url.getScheme() + "://" + url.getRawAuthority().replaceFirst(".*@", "…@") + "]";
        }
    }

    /** A user name and password. The password is never printed. */
    public record Credential(String username, String password) {
        @Override
        public String toString() {
            return "Credential[" + username + ", …]";
        }
    }

    /**
     * @param mode when bytes may be sent to a client
     * @param headerWait timeout after which the client gets either the headers or an error
     * @param bodyWait idle timeout while verification is pending. The client then gets a piece from the origin, or else
     *     FIN, and an error when it resumes
     */
    public record Handoff(HandoffMode mode, Duration headerWait, Duration bodyWait) {}

    /** When bytes of a blob that is still being downloaded may be sent to a client. */
    public enum HandoffMode {
        /**
         * Like {@link #STREAMING}, but also allowed without certificates: then only bytes from the origin are sent
         * early.
         */
        AUTO,
        /**
         * Once they came from an origin over TLS, or two members on different hosts signed them. The last chunk always
         * waits.
         */
        STREAMING,
        /** Once the whole blob is verified. */
        VERIFIED
    }

    /** @param arePrivate whether a file whose URL has a credential is a private blob */
    public record Urls(boolean arePrivate) {}

    /** The Unix socket of the root helper, which need not be running. */
    public record Helper(Path socket) {}

    /**
     * Which of containerd's content this node shares.
     *
     * @param written whether the file sets any key of this table, which means that the operator expects sharing to work
     */
    public record Containerd(List<String> namespaces, Sharing share, boolean written) {
        public Containerd {
            namespaces = List.copyOf(namespaces);
        }
    }

    /**
     * @param socket the Unix socket of the unpacker, which need not be running
     * @param pulls whether containerd's own pulls wait for it
     * @param minBytes a pull waits only if its missing layers have at least this size
     */
    public record Unpack(Path socket, boolean pulls, long minBytes) {}

    /** Which of containerd's blobs are shared with all clients. */
    public enum Sharing {
        OFF,
        /** Those that this node may pull from every registry that they may have come from. */
        KNOWN,
        ALL
    }

    /**
     * Blob transfer over the kernel's NVMe-oF target and host.
     *
     * @param enabled export blobs to other members and read theirs, if this host supports it
     * @param port the port of this host's NVMe target
     * @param memoryBytes limit for in-memory copies, which are used if the store's file system has no reflinks
     */
    public record Nvmeof(boolean enabled, Fabric fabric, int port, long memoryBytes) {}

    /** The NVMe-oF transport. */
    public enum Fabric {
        TCP,
        RDMA
    }

    public record Metrics(String address, int port, PageNames pageNames) {}
}
