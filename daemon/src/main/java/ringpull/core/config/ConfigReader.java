package ringpull.core.config;

import static java.time.Duration.ZERO;
import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;

import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;

/** Reads every key with its default and range, in the order of {@link Config}, then checks the rules between keys. */
final class ConfigReader {
    private static final int MAX_SEEDS = 64;
    private static final int MAX_RAILS = 8;
    private static final long MIN_RDMA_MEMORY = 32L << 20;
    private static final long MAX_NVMEOF_MEMORY = 4L << 40;
    private static final long MAX_RDMA_MEMORY = 64L << 30;

    static final int MAX_ENDPOINTS = 16;
    private static final int MAX_NETWORKS = 64;
    private static final int MAX_NAMESPACES = 16;
    private static final int MAX_FOLDERS = 64;
    private static final int MAX_GROUPS = 64;
    /** No containerd version waits longer than 30 s for response headers. */
    private static final Duration MAX_HEADER_WAIT = ofSeconds(30);

    private static final List<URI> HUGGING_FACE = List.of(URI.create("https://huggingface.co"));
    private static final Pattern CLUSTER = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,62}");
    /** containerd's rule for namespace names. */
    private static final Pattern NAMESPACE = Pattern.compile("(?=.{1,76}$)[A-Za-z0-9]+(?:[._-][A-Za-z0-9]+)*");

    private static final String HOST = "(?:[A-Za-z0-9](?:[A-Za-z0-9._-]{0,252})|\\[[0-9A-Fa-f:.]{2,45}])";
    static final String PORT = "(?::(?:[1-9]\\d{0,3}|[1-5]\\d{4}|6[0-4]\\d{3}|65[0-4]\\d{2}|655[0-2]\\d|6553[0-5]))?";

    private static final Pattern SEED = Pattern.compile("(?:lb://)?" + HOST + PORT
            + "|file:/[^\\p{Cntrl}]{1,4000}|srv:_[A-Za-z0-9_-]{1,62}(?:\\.[A-Za-z0-9_-]{1,63}){1,40}\\.?");

    private static final String SECRET_AND_CERTIFICATE =
            "excludes cert and key, because a node has only one certificate: remove cert and key to use the secret."
                + " While other nodes still use PEM files, set ca to their CA here, and add the output of \"ringpull"
                + " secret --ca\" to their ca";

    private final Keys root;
    private final Map<String, String> environment;

    /** @param environment supplies defaults for some keys; usually {@link System#getenv()} */
    ConfigReader(Keys root, Map<String, String> environment) {
        this.root = root;
        this.environment = Map.copyOf(environment);
    }

    Config read() {
        Config config = new Config(
                NodeReader.read(root.table("node"), environment),
                peer(root.table("peer")),
                ring(root.table("ring")),
                store(root.table("store")),
                users(root.table("users")),
                RegistryReader.mirror(root.table("mirror")),
                RegistryReader.registries(root),
                hub(root.table("hub")),
                urls(root.table("urls")),
                folders("library"),
                folders("share"),
                PolicyReader.read(root),
                gateway(root.table("gateway")),
                handoff(root.table("handoff")),
                Limits.read(root.table("limits")),
                helper(root.table("helper")),
                containerd(root.table("containerd")),
                unpack(root.table("unpack")),
                nvmeof(root.table("nvmeof")),
                PrefetchReader.read(root.table("prefetch"), environment),
                metrics(root.table("metrics")),
                log(root.table("log")));
        root.end();
        portsDiffer(config);
        if (config.handoff().mode() == Config.HandoffMode.STREAMING
                && !config.peer().certified()) {
            root.problem(
                    "",
                    "[handoff] mode \"streaming\" needs [peer] cert, key, ca or secret_file: without them, other nodes"
                            + " cannot sign their checksums; use \"auto\" instead");
        }
        nvmeofNeedsPlain(config);
        return config;
    }

    private Config.Peer peer(Keys keys) {
        Optional<String> hostAddress = variable("RINGPULL_ADDRESS");
        Optional<String> address = keys.find("address", Values::text).or(() -> hostAddress);
        int controlPort = keys.get("control_port", 7746, Values::port);
        int dataPort = keys.get("data_port", 7747, Values::port);
        Optional<Path> cert = keys.find("cert", Values::path);
        Optional<Path> key = keys.find("key", Values::path);
        Optional<Path> ca = keys.find("ca", Values::path);
        Optional<Path> secretFile = keys.find("secret_file", Values::path);
        Optional<Path> revoked = keys.find("revoked", Values::path);
        boolean insecure = keys.get("insecure", false, Values::flag);
        Config.Data data = keys.get("data", Config.Data.TLS, Values.oneOf(Config.Data.class));
        Config.Io io = keys.get("io", Config.Io.AUTO, Values.oneOf(Config.Io.class));

        Optional<Config.Tls> tls = Optional.empty();
        if (secretFile.isPresent()) {
            if (cert.isPresent() || key.isPresent()) {
                keys.problem("secret_file", SECRET_AND_CERTIFICATE);
            }
        } else if (cert.isPresent() && key.isPresent() && ca.isPresent()) {
            tls = Optional.of(new Config.Tls(cert.get(), key.get(), ca.get(), revoked));
        } else if (cert.isPresent() || key.isPresent() || ca.isPresent()) {
            String missing = cert.isEmpty() ? "cert" : key.isEmpty() ? "key" : "ca";
            String present = cert.isPresent() ? "cert" : key.isPresent() ? "key" : "ca";
            keys.problem(
                    present,
                    "needs " + missing + " too: all three of cert, key, ca, or none"
                            + (present.equals("ca") ? "; or secret_file, with which ca lists additional CAs" : ""));
        }
        Config.Peer peer = new Config.Peer(
                address,
                hostAddress,
                controlPort,
                dataPort,
                tls,
                secretFile.map(file -> new Config.Secret(file, ca, revoked)),
                insecure,
                data,
                io,
                keys.get("dscp", 0, Values.number(63)),
                rdma(keys));
        needsCertificates(keys, peer, revoked.isPresent(), cert.isPresent() || key.isPresent() || ca.isPresent());
        keys.end();
        return peer;
    }

    /** @param partly whether some PEM files are set, in which case the missing ones have already been reported */
    private static void needsCertificates(Keys keys, Config.Peer peer, boolean revoked, boolean partly) {
        if (!peer.certified() && revoked) {
            keys.problem("revoked", "needs cert, key, ca too, or secret_file");
        }
        if (peer.certified() && peer.insecure()) {
            keys.problem("insecure", "must be false if secret_file or cert, key, ca are set");
        }
        if (peer.data() == Config.Data.PLAIN && !peer.certified() && !partly) {
            keys.problem(
                    "data",
                    "needs cert, key, ca or secret_file: \"plain\" still authenticates other nodes; without"
                            + " certificates, the data port is always unencrypted, so remove this key");
        }
        if (peer.rdma().wanted() && (!peer.certified() || peer.data() != Config.Data.PLAIN)) {
            keys.problem(
                    "rdma",
                    "needs cert, key, ca and data = \"plain\", or secret_file in place of the three: RDMA carries"
                            + " blobs in plain text");
        }
    }

    private static Config.Rdma rdma(Keys keys) {
        return new Config.Rdma(
                keys.get("rdma", List.of(), Values.list(MAX_RAILS, Values::text)),
                keys.get("rdma_port", 7749, Values::port),
                keys.get("rdma_memory", 256L << 20, Values.bytes(MIN_RDMA_MEMORY, MAX_RDMA_MEMORY)),
                keys.get("rdma_patience", ofSeconds(1), Values.duration(ofMillis(100), ofMinutes(1))),
                keys.get("rdma_spin", ZERO, Values.duration(ZERO, ofMillis(1))),
                keys.get("rdma_traffic_class", 0, Values.number(255)));
    }

    private Optional<String> variable(String name) {
        return Optional.ofNullable(environment.get(name)).filter(value -> !value.isEmpty());
    }

    private Config.Ring ring(Keys keys) {
        Optional<String> seed = variable("RINGPULL_SEED");
        if (seed.isPresent() && !SEED.matcher(seed.get()).matches()) {
            keys.problem("seeds", "cannot be taken from the variable RINGPULL_SEED: " + seed.get() + " is not a seed");
        }
        Config.Ring ring = new Config.Ring(
                keys.get("cluster", "default", Values.text(CLUSTER, "letters, digits, '.', '_', '-'")),
                keys.get(
                        "seeds",
                        seed.stream().toList(),
                        Values.list(
                                MAX_SEEDS,
                                Values.text(
                                        SEED,
                                        "\"host\", \"host:port\", \"[IPv6]:port\", \"lb://host:port\", \"file:/path\""
                                                + " or \"srv:_service._tcp.domain\" each"))),
                keys.get("announce", Config.Announce.CLUSTER, Values.oneOf(Config.Announce.class)),
                keys.get("weight", 1, Values.number(100)),
                keys.get("remote_commands", true, Values::flag));
        keys.end();
        return ring;
    }

    private static Config.Store store(Keys keys) {
        Optional<Config.Space> quota = keys.find("quota", Values.room(1 << 20));
        Config.Store store = new Config.Store(
                quota.orElse(new Config.Space.Share(0.2)),
                keys.find("min_free", Values.room(101)),
                keys.get("scrub", ofDays(30), Values.duration(ZERO, ofDays(3650))),
                keys.get("max_blobs", Config.Store.DEFAULT_MAX_BLOBS, Values.number(100, 100_000_000)),
                quota.isEmpty());
        if (store.quota().of(Long.MAX_VALUE) == 0) {
            keys.problem("quota", "must be greater than 0");
        }
        keys.end();
        return store;
    }

    private static Config.Hub hub(Keys keys) {
        Config.Hub hub = new Config.Hub(
                keys.get("endpoints", HUGGING_FACE, Values.list(MAX_ENDPOINTS, Values::url)),
                keys.get("networks", List.of(), Values.list(MAX_NETWORKS, Values::network)),
                keys.get("port", 331, Values::port),
                keys.get("published", List.of(), Values.list(PublishedPatterns.MAX, PublishedPatterns::read)));
        if (hub.endpoints().isEmpty()) {
            keys.problem("endpoints", "needs at least one URL");
        }
        keys.end();
        return hub;
    }

    private List<Path> folders(String table) {
        List<Path> paths = new ArrayList<>();
        for (Keys keys : root.tables(table, MAX_FOLDERS)) {
            keys.find("path", Values::path)
                    .ifPresentOrElse(path -> paths.add(path.normalize()), () -> keys.problem("path", "is missing"));
            keys.end();
        }
        return paths;
    }

    private static GatewayConfig gateway(Keys keys) {
        GatewayConfig gateway = new GatewayConfig(
                keys.get("use", true, Values::flag),
                keys.get("serve", GatewayConfig.Serving.CONFIGURED, Values.oneOf(GatewayConfig.Serving.class)),
                keys.get("lend_credentials", false, Values::flag));
        keys.end();
        return gateway;
    }

    private static Config.Handoff handoff(Keys keys) {
        Config.Handoff handoff = new Config.Handoff(
                keys.get("mode", Config.HandoffMode.AUTO, Values.oneOf(Config.HandoffMode.class)),
                keys.get("header_wait", ofSeconds(10), Values.duration(ofMillis(100), MAX_HEADER_WAIT)),
                keys.get("body_wait", ofSeconds(60), Values.duration(ofMillis(200), ofHours(1))));
        if (handoff.headerWait().compareTo(handoff.bodyWait()) >= 0) {
            keys.problem("header_wait", "must be shorter than body_wait");
        }
        keys.end();
        return handoff;
    }

    private static Config.Urls urls(Keys keys) {
        Config.Urls urls = new Config.Urls(keys.get("private", true, Values::flag));
        keys.end();
        return urls;
    }

    private static Config.Helper helper(Keys keys) {
        Config.Helper helper =
                new Config.Helper(keys.get("socket", Path.of("/run/ringpull-helper/helper.sock"), Values::path));
        keys.end();
        return helper;
    }

    private static Config.Containerd containerd(Keys keys) {
        Config.Containerd containerd = new Config.Containerd(
                keys.get(
                        "namespaces",
                        List.of("k8s.io"),
                        Values.list(MAX_NAMESPACES, Values.text(NAMESPACE, "names of containerd's namespaces"))),
                keys.get("share", Config.Sharing.KNOWN, Values.oneOf(Config.Sharing.class)),
                keys.isWritten());
        keys.end();
        return containerd;
    }

    private static Config.Unpack unpack(Keys keys) {
        Config.Unpack unpack = new Config.Unpack(
                keys.get("socket", Path.of("/run/ringpull-unpacker/unpacker.sock"), Values::path),
                keys.get("pulls", true, Values::flag),
                keys.get("min_size", 128L << 20, Values.bytes(0, 1L << 40)));
        keys.end();
        return unpack;
    }

    private static Config.Nvmeof nvmeof(Keys keys) {
        Config.Nvmeof nvmeof = new Config.Nvmeof(
                keys.get("enabled", false, Values::flag),
                keys.get("fabric", Config.Fabric.TCP, Values.oneOf(Config.Fabric.class)),
                keys.get("port", 4420, Values::port),
                keys.get("memory", 1L << 30, Values.bytes(0, MAX_NVMEOF_MEMORY)));
        if (nvmeof.port() == 0) {
            keys.problem("port", "must be a port from 1 to 65535: the kernel cannot select a free port");
        }
        keys.end();
        return nvmeof;
    }

    private void nvmeofNeedsPlain(Config config) {
        if (config.nvmeof().enabled()
                && (!config.peer().certified() || config.peer().data() != Config.Data.PLAIN)) {
            root.problem(
                    "",
                    "[nvmeof] enabled needs [peer] data = \"plain\" and cert, key, ca or secret_file: NVMe-oF sends"
                            + " blobs unencrypted, and its access keys are exchanged over TLS");
        }
    }

    private static Config.Users users(Keys keys) {
        Pattern group = Pattern.compile("[^\\p{Cntrl}:]{1,256}");
        Config.Users users = new Config.Users(
                keys.get(
                        "groups",
                        List.of(),
                        Values.list(MAX_GROUPS, Values.text(group, "a group's name or number, or \"*\""))),
                keys.get("share", new Config.Space.Share(0.25), Values.room(1 << 20)));
        keys.end();
        return users;
    }

    private static Config.Metrics metrics(Keys keys) {
        Config.Metrics metrics = new Config.Metrics(
                keys.get("address", "127.0.0.1", Values::ip),
                keys.get("port", 7748, Values::port),
                keys.get("page_names", PageNames.LOOPBACK, Values.oneOf(PageNames.class)));
        keys.end();
        return metrics;
    }

    private static LogSettings log(Keys keys) {
        Pattern levels = Pattern.compile("error|warn|info|debug");
        LogSettings log = new LogSettings(
                keys.get("level", "info", Values.text(levels, "\"error\", \"warn\", \"info\" or \"debug\"")),
                keys.get("format", LogSettings.Format.TEXT, Values.oneOf(LogSettings.Format.class)),
                keys.get("access", false, Values::flag),
                keys.get("access_size", 64L << 20, Values.bytes(64 << 10, 64L << 30)),
                keys.get("access_backups", 3, Values.number(1000)));
        keys.end();
        return log;
    }

    private void portsDiffer(Config config) {
        Set<Integer> ports = new HashSet<>();
        List<Integer> all = List.of(
                config.mirror().port(),
                config.hub().networks().isEmpty() ? 0 : config.hub().port(),
                config.peer().controlPort(),
                config.peer().dataPort(),
                config.nvmeof().enabled() && config.nvmeof().fabric() == Config.Fabric.TCP
                        ? config.nvmeof().port()
                        : 0,
                config.metrics().port());
        for (int port : all) {
            if (port != 0 && !ports.add(port)) {
                root.problem(
                        "",
                        "port " + port + " is used twice among [mirror] port, [hub] port, [peer] control_port,"
                                + " [peer] data_port, [nvmeof] port, [metrics] port");
            }
        }
    }
}
