package ringpull.core.config;

import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalTime;
import java.util.List;
import java.util.Optional;

/** The configuration file as values; one record a table. {@code systemd/ringpull.toml} says what each key means. */
public record Config(
        Node node,
        Peer peer,
        Ring ring,
        Store store,
        Mirror mirror,
        List<Registry> registries,
        Hub hub,
        List<Path> libraries,
        Handoff handoff,
        Limits limits,
        Helper helper,
        Containerd containerd,
        Nvmeof nvmeof,
        Prefetch prefetch,
        Metrics metrics,
        Log log) {
    /** @param libraries folders whose files are the ring's, too */
    public Config {
        registries = List.copyOf(registries);
        libraries = List.copyOf(libraries);
    }

    /**
     * @param name for people; default the host name
     * @param state directory of blobs, index and identity
     * @param controlSocket Unix socket of the command line
     * @param stopGrace how long running answers may go on after SIGTERM
     */
    public record Node(String name, Path state, Path controlSocket, String rack, String zone, Duration stopGrace) {}

    /**
     * @param address an IP address, an interface's name or a CIDR; empty: the source address of the route to the first
     *     seed, or loopback where there are no seeds
     * @param tls certificate, key and CA for both peer ports; all three or none
     * @param secret in their place, what this member makes its certificate from
     * @param insecure allows peer ports beyond loopback without certificates
     * @param data how the data port speaks where there are certificates; without them it is plain
     * @param io how the data port meets the kernel
     */
    public record Peer(
            Optional<String> address,
            int controlPort,
            int dataPort,
            Optional<Tls> tls,
            Optional<Secret> secret,
            boolean insecure,
            Data data,
            Io io,
            Rdma rdma) {
        /** Whether members show each other certificates, whatever those are made from. */
        public boolean certified() {
            return tls.isPresent() || secret.isPresent();
        }
    }

    /**
     * @param addresses of RDMA devices, written as {@link Peer#address} is; none: no RDMA
     * @param port where readers connect, in RDMA's own space
     * @param memoryBytes the most that is pinned
     * @param patience how long the fabric may take to connect, or for one operation, before TCP takes over
     * @param spin the most that a thread looks for completions before it sleeps; zero: not at all
     */
    public record Rdma(List<String> addresses, int port, long memoryBytes, Duration patience, Duration spin) {
        public Rdma {
            addresses = List.copyOf(addresses);
        }

        public boolean wanted() {
            return !addresses.isEmpty();
        }
    }

    /** What the network between members may see of the bytes of blobs: nothing, or all. */
    public enum Data {
        TLS,
        PLAIN
    }

    /**
     * PEM files.
     *
     * @param revoked fingerprints of certificates that count no more
     */
    public record Tls(Path cert, Path key, Path ca, Optional<Path> revoked) {}

    /**
     * The ring's secret.
     *
     * @param ca PEM file of more authorities to trust
     * @param revoked fingerprints of certificates that count no more
     */
    public record Secret(Path file, Optional<Path> ca, Optional<Path> revoked) {}

    /** Netty's ways to the kernel; {@code AUTO} takes what the benchmarks favour and this host has. */
    public enum Io {
        AUTO,
        EPOLL,
        IO_URING,
        NIO
    }

    /**
     * @param cluster rings with different names never mix
     * @param seeds {@code host:port} or {@code host}, where a name with several addresses stands for all of them; or
     *     {@code file:/path} with such a seed a line, or {@code srv:_service._tcp.domain}
     * @param announce whom this node tells what it holds
     * @param weight this node's share in the rendezvous order; 0 to 100
     */
    public record Ring(String cluster, List<String> seeds, Announce announce, int weight) {
        public Ring {
            seeds = List.copyOf(seeds);
        }
    }

    /** Whom a node tells what it holds: all members, or those of its zone. */
    public enum Announce {
        CLUSTER,
        ZONE
    }

    /**
     * @param quota the most that blobs may take
     * @param minFree what is always left free on the file system; empty: a fifth of it, but where others fill it further, a
     *     quarter of what they leave may still be taken
     * @param scrub within what time everything on disk is proven again; zero: never
     */
    public record Store(Room quota, Optional<Room> minFree, Duration scrub) {
        /** May fill the file system, and is never scrubbed. */
        public static final Store UNLIMITED =
                new Store(new Room.Share(1), Optional.of(new Room.Bytes(0)), Duration.ZERO);

        /**
         * What stays free on the file system.
         *
         * @param sizeBytes of the file system
         * @param sparedBytes what others leave of it: what is free, and what blobs take
         */
        public long minFreeBytes(long sizeBytes, long sparedBytes) {
            return minFree.map(room -> room.of(sizeBytes))
                    .orElseGet(() -> Math.min(sizeBytes / 5, sparedBytes / 4 * 3));
        }
    }

    /** An amount of disk: bytes, or a share of the file system's size (0 to 1). */
    public sealed interface Room {
        record Bytes(long bytes) implements Room {}

        record Share(double share) implements Room {}

        /** The amount on a file system of this size. */
        default long of(long fileSystemBytes) {
            return switch (this) {
                case Bytes(long bytes) -> bytes;
                case Share(double share) -> (long) (share * fileSystemBytes);
            };
        }
    }

    /** @param tagStaleMax how old a record may be that answers for a tag while its origin cannot be reached */
    public record Mirror(String address, int port, Duration tagStaleMax) {}

    /**
     * A registry that the configuration names. Only such a one may be on a private address, be spoken to without TLS, or
     * redirect to storage that is so.
     *
     * @param name as image references write it
     * @param endpoints base URLs in the order in which they are tried; default {@code https://<name>}
     * @param ca PEM file of the authorities to trust for these endpoints, besides the system's
     * @param certificate shown where a server asks who we are
     * @param tokenRealm the one token server, besides the endpoints' own hosts, that may see the credential
     * @param proxy for all requests, in place of what the environment says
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
            Access access) {
        public Registry {
            endpoints = List.copyOf(endpoints);
        }
    }

    /** What clients may bring to read what the registry does not give to this node. */
    public enum Access {
        /** Tokens, which the registry's token server makes for one repository and for minutes. */
        TOKEN,
        /** Their passwords, too. */
        BASIC
    }

    /**
     * @param endpoints base URLs of the model hub, in the order in which they are tried
     * @param networks of clients beyond this host; none: no port is open for them
     * @param port where those ask
     */
    public record Hub(List<URI> endpoints, List<AddressRange> networks, int port) {
        public Hub {
            endpoints = List.copyOf(endpoints);
            networks = List.copyOf(networks);
        }
    }

    /** PEM files. */
    public record ClientCertificate(Path cert, Path key) {}

    /** @param url may hold a user and a password, which are never printed */
    public record Proxy(URI url) {
        @Override
        public String toString() {
            return "Proxy[" + url.getScheme() + "://" + url.getRawAuthority().replaceFirst(".*@", "…@") + "]";
        }
    }

    /** A user and password; never printed. */
    public record Credential(String username, String password) {
        @Override
        public String toString() {
            return "Credential[" + username + ", …]";
        }
    }

    /**
     * @param mode when bytes may leave
     * @param headerWait longest wait before the client gets headers or 404
     * @param bodyWait longest time without a byte while a proof is pending; then a piece comes from the origin, or FIN, and
     *     404 on the resume
     */
    public record Handoff(HandoffMode mode, Duration headerWait, Duration bodyWait) {}

    /** When bytes of a blob that is still arriving may go to a client. */
    public enum HandoffMode {
        /** As {@link #STREAMING} as far as that is possible here. */
        AUTO,
        /** Once they came from an origin over TLS, or two members on different hosts say what they are; never the last chunk. */
        STREAMING,
        /** Once the whole is proven. */
        VERIFIED
    }

    /**
     * Bytes a second; 0: no limit.
     *
     * @param upload to other members
     * @param download from other members
     * @param origin from registries
     */
    public record Limits(long upload, long download, long origin) {}

    /** The process with root's rights, where one runs: at this Unix socket. */
    public record Helper(Path socket) {}

    /**
     * What of containerd's content is this node's, too.
     *
     * @param namespaces of containerd
     * @param written whether the file has any of this table, so that somebody counts on it
     */
    public record Containerd(List<String> namespaces, Sharing share, boolean written) {
        public Containerd {
            namespaces = List.copyOf(namespaces);
        }
    }

    /** Which content of containerd's goes to whoever asks. */
    public enum Sharing {
        OFF,
        /** What every registry that it may have come from gives to this node. */
        KNOWN,
        ALL
    }

    /**
     * Blobs as disks, from kernel to kernel.
     *
     * @param enabled shows blobs to other members so, and reads theirs, where this host can
     * @param fabric what carries the commands
     * @param port where this host's kernel listens for readers
     * @param memoryBytes of copies in memory, where the store's file system cannot share blocks between files
     */
    public record Nvmeof(boolean enabled, Fabric fabric, int port, long memoryBytes) {}

    /** What carries NVMe commands between hosts. */
    public enum Fabric {
        TCP,
        RDMA
    }

    /**
     * What this node brings here before anybody asks for it.
     *
     * @param models as {@code hf://org/model}
     * @param platforms of images, as os/architecture; empty: the host's
     * @param nodes how many members of the ring are to hold each; 0: all
     * @param every how often it is looked whether a name means something else
     * @param hours of the day in which anything is fetched; empty: all
     * @param rate bytes a second on average; 0: no limit
     * @param labels the directory in which Node Feature Discovery looks for features of a Kubernetes node
     */
    public record Prefetch(
            List<String> images,
            List<String> models,
            List<String> platforms,
            int nodes,
            Duration every,
            Optional<Hours> hours,
            long rate,
            Optional<Path> labels) {
        public Prefetch {
            images = List.copyOf(images);
            models = List.copyOf(models);
            platforms = List.copyOf(platforms);
        }
    }

    /** From one time of the day to another, which may be on the next day. */
    public record Hours(LocalTime from, LocalTime to) {
        public boolean contains(LocalTime time) {
            boolean begun = !time.isBefore(from);
            boolean over = !time.isBefore(to);
            return from.isBefore(to) ? begun && !over : begun || !over;
        }
    }

    public record Metrics(String address, int port) {}

    /** @param level {@code error}, {@code warn}, {@code info} or {@code debug} */
    public record Log(String level) {}
}
