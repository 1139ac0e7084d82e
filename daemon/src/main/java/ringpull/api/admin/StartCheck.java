package ringpull.api.admin;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import ringpull.catalog.signature.Signatures;
import ringpull.cluster.ring.wire.Identity;
import ringpull.core.config.Config;
import ringpull.core.config.ConfigException;
import ringpull.core.config.ConfigFile;
import ringpull.core.files.FileProblem;
import ringpull.core.pki.RingSecret;
import ringpull.core.pki.SecretCertificates;
import ringpull.core.tls.PeerTls;
import ringpull.core.tls.Pem;
import ringpull.host.os.HostAddress;
import ringpull.host.os.Ports;
import ringpull.host.os.PrivilegedPorts;
import ringpull.origin.oci.OciOrigin;
import ringpull.store.StoreCheck;

/**
 * Checks whether a daemon could start with a configuration, for {@code daemon --check} and {@code reload}. It has the rights of this
 * process, changes nothing, and works beside a running daemon. It does not open the store.
 */
public final class StartCheck {
    private final Config config;
    private final Set<Integer> ownPorts;
    private final List<String> problems = new ArrayList<>();
    private final List<String> warnings = new ArrayList<>();

    private interface Step {
        void run() throws IOException;
    }

    private StartCheck(Config config, Set<Integer> ownPorts) {
        this.config = config;
        this.ownPorts = ownPorts;
    }

    /**
     * Returns warnings.
     *
     * @param ownPorts the ports of the running daemon, which a restart would free
     * @throws ConfigException with all that prevents the start
     */
    public static List<String> run(Config config, Set<Integer> ownPorts) throws ConfigException {
        StartCheck check = new StartCheck(config, ownPorts);
        check.directories();
        check.certificates();
        check.ports();
        check.attempt("", () -> new OciOrigin(config.registries()).close());
        if (!config.policies().isEmpty()) {
            check.attempt("", () -> Signatures.check(config.policies()));
        }
        if (!check.problems.isEmpty()) {
            throw new ConfigException(check.problems);
        }
        return check.warnings;
    }

    /** Checks the files of the store. {@link #run} leaves that out, because a reload must also work while the store fails. */
    public static void store(Config config) throws IOException {
        try {
            StoreCheck.all(config.node().state());
        } catch (IOException e) {
            throw new IOException("[node] state: " + FileProblem.describe(e), e);
        }
    }

    private void attempt(String prefix, Step step) {
        try {
            step.run();
        } catch (IOException | IllegalArgumentException e) {
            problems.add(prefix + e.getMessage());
        }
    }

    private void directories() {
        Config.Node node = config.node();
        Config.Node standard = ConfigFile.defaults().node();
        attempt("[node] state: ", () -> checkWritable(node.state(), standard.state()));
        attempt(
                "[node] control_socket: ",
                () -> checkWritable(
                        node.controlSocket().resolveSibling(""),
                        standard.controlSocket().resolveSibling("")));
    }

    /** @param standard the directory that systemd creates before the start */
    private static void checkWritable(Path directory, Path standard) throws IOException {
        if (directory.equals(standard) && Files.notExists(directory)) {
            return;
        }
        Path existing = directory.toAbsolutePath();
        while (!Files.exists(existing) && existing.getParent() != null) {
            existing = existing.getParent();
        }
        if (!Files.isDirectory(existing)) {
            throw FileProblem.writing(existing, new FileAlreadyExistsException(existing.toString()));
        }
        if (!Files.isWritable(existing)) {
            throw FileProblem.writing(directory, new AccessDeniedException(directory.toString()));
        }
    }

    private void certificates() {
        String cluster = config.ring().cluster();
        InstantSource clock = InstantSource.system();
        if (config.peer().secret().isPresent()) {
            Config.Secret secret = config.peer().secret().get();
            attempt(
                    "[peer] secret_file: ",
                    () -> SecretCertificates.visitor(RingSecret.read(secret.file()), cluster, clock));
            secret.ca().ifPresent(ca -> attempt("[peer] ca: ", () -> Pem.certificates(ca)));
            attempt("", () -> PeerTls.checkRevoked(secret.revoked()));
        } else if (config.peer().tls().isPresent()) {
            Config.Tls files = config.peer().tls().get();
            attempt("", () -> Identity.checkCluster(PeerTls.of(files, clock).identity(), cluster));
        }
    }

    private void ports() {
        attempt("", () -> {
            HostAddress host = HostAddress.choose(config.peer(), config.ring());
            host.warning().ifPresent(warnings::add);
            String address = host.listening().getHostAddress();
            port("[peer]", "control_port", address, config.peer().controlPort());
            port("[peer]", "data_port", address, config.peer().dataPort());
        });
        port("[mirror]", "port", config.mirror().address(), config.mirror().port());
        port("[metrics]", "port", config.metrics().address(), config.metrics().port());
        if (!config.hub().networks().isEmpty()) {
            port("[hub]", "port", "0.0.0.0", config.hub().port());
        }
    }

    private void port(String table, String key, String host, int port) {
        try {
            var _ = bind(new InetSocketAddress(InetAddress.getByName(host), 0));
        } catch (IOException e) {
            problems.add(table + " address: " + host + " is not an address of this host");
            return;
        }
        if (port == 0 || ownPorts.contains(port)) {
            return;
        }
        PrivilegedPorts privileged = PrivilegedPorts.here();
        if (privileged.contains(port) && !privileged.allowed()) {
            warnings.add(table + " " + key + " " + port + " is not checked: it needs the capability "
                    + PrivilegedPorts.CAPABILITY + ", which the package's unit gives to the daemon");
        } else {
            attempt("", () -> Ports.bind(table + " " + key, host, port, StartCheck::bind));
        }
    }

    /** Binds without listening, so no client connects, and a daemon that starts meanwhile still gets the port. */
    private static int bind(InetSocketAddress address) throws IOException {
        try (Socket socket = new Socket()) {
            socket.setReuseAddress(true);
            socket.bind(address);
            return socket.getLocalPort();
        }
    }
}
