package ringpull.host.helper;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Configures the kernel's NVMe target through configfs. Each reader gets its own subsystem, which no other host may
 * connect to. The subsystem has one namespace for each file exported to that reader. Not thread-safe.
 *
 * <p>Target offload in network adapters is not supported, because it exports whole drives, to which every reader could
 * write.
 */
final class Nvmet {
    static final Path KERNEL = Path.of("/sys/kernel/config/nvmet");

    private static final Logger log = LoggerFactory.getLogger(Nvmet.class);

    /**
     * Start of the range of configfs port ids that Ringpull uses. Ports have numbers instead of names, so a fixed range
     * lets a later helper process recognize them.
     */
    private static final int FIRST_PORT = 21_070;

    private static final int PORTS_MAX = 16;

    private final Path root;
    private final Removal removal;

    /** Removes a configfs directory, including the attributes that the kernel created in it. */
    interface Removal {
        void remove(Path directory) throws IOException;
    }

    Nvmet() {
        this(KERNEL, Files::delete);
    }

    Nvmet(Path root, Removal removal) {
        this.root = root;
        this.removal = removal;
    }

    /** @throws IOException with a message for the user, if the kernel has no NVMe target with authentication */
    void check() throws IOException {
        if (!Files.isDirectory(root.resolve("subsystems"))) {
            throw new IOException("no " + root + ": the kernel has no NVMe target (modprobe nvmet)");
        }
        Path host = Files.createDirectories(root.resolve("hosts").resolve(KernelNames.HOST + "probe"));
        try {
            if (!Files.exists(host.resolve("dhchap_key"))) {
                throw new IOException(
                        "the kernel's NVMe target does not support DH-HMAC-CHAP (CONFIG_NVME_TARGET_AUTH)");
            }
        } finally {
            removal.remove(host);
        }
    }

    /**
     * Creates a port. The kernel starts listening on it when the first reader is admitted.
     *
     * @return the port's configfs directory
     */
    Path port(NvmeofEndpoint endpoint) throws IOException {
        for (int number = FIRST_PORT; number < FIRST_PORT + PORTS_MAX; number++) {
            Path port = root.resolve("ports").resolve(Integer.toString(number));
            if (Files.exists(port)) {
                continue;
            }
            Files.createDirectories(port);
            try {
                KernelFiles.write(port.resolve("addr_trtype"), endpoint.fabric().word());
                KernelFiles.write(port.resolve("addr_adrfam"), endpoint.family());
                KernelFiles.write(port.resolve("addr_traddr"), endpoint.host());
                KernelFiles.write(port.resolve("addr_trsvcid"), Integer.toString(endpoint.port()));
                return port;
            } catch (IOException e) {
                removal.remove(port);
                throw e;
            }
        }
        throw new IOException("all " + PORTS_MAX + " NVMe ports of ringpull are taken on this host");
    }

    void removePort(Path port) throws IOException {
        removal.remove(port);
    }

    /** Creates a subsystem for one reader, which must authenticate with the key. */
    void admit(Path port, HelperRequest.Session session, HelperRequest.Key key) throws IOException {
        Path host = Files.createDirectories(host(session));
        Path subsystem = Files.createDirectories(subsystem(session));
        try {
            KernelFiles.write(host.resolve("dhchap_key"), KernelNames.secret(key));
            KernelFiles.write(subsystem.resolve("attr_allow_any_host"), "0");
            KernelFiles.write(subsystem.resolve("attr_model"), KernelNames.MODEL);
            Path connections = subsystem.resolve("attr_qid_max");
            if (Files.exists(connections)) { // Linux 6.1+; readers of other releases would open one queue per CPU
                KernelFiles.write(connections, Integer.toString(Controllers.CONNECTIONS));
            }
            KernelFiles.link(subsystem.resolve("allowed_hosts").resolve(session.host()), host);
            KernelFiles.link(port.resolve("subsystems").resolve(session.subsystem()), subsystem);
        } catch (IOException e) {
            dismiss(session);
            throw e;
        }
    }

    /**
     * Exports a file as a namespace.
     *
     * @param number the id of the namespace within its subsystem, starting at 1
     * @param file the path that the kernel opens, resolved in the context of this process
     * @param inMemory whether the whole file is permanently in the page cache, so that buffered I/O is safe. Files on
     *     disk use direct I/O, because the kernel's target fails a buffered read that finds only its first pages cached
     */
    void show(HelperRequest.Session session, int number, UUID name, Path file, boolean inMemory) throws IOException {
        Path namespace = Files.createDirectories(namespace(session, number));
        try {
            KernelFiles.write(namespace.resolve("device_path"), file.toString());
            KernelFiles.write(namespace.resolve("buffered_io"), inMemory ? "1" : "0");
            KernelFiles.write(namespace.resolve("device_uuid"), name.toString());
            KernelFiles.write(namespace.resolve("enable"), "1");
        } catch (IOException e) {
            removal.remove(namespace);
            throw e;
        }
    }

    void hide(HelperRequest.Session session, int number) throws IOException {
        removal.remove(namespace(session, number));
    }

    /** Removes a reader's subsystem with all its namespaces, and its host entry. Missing objects are ignored. */
    void dismiss(HelperRequest.Session session) throws IOException {
        removeSubsystem(subsystem(session));
        Path host = host(session);
        if (Files.exists(host)) {
            removal.remove(host);
        }
    }

    private void removeSubsystem(Path subsystem) throws IOException {
        if (!Files.exists(subsystem)) {
            return;
        }
        for (Path port : KernelFiles.in(root.resolve("ports"), "*")) {
            Files.deleteIfExists(port.resolve("subsystems").resolve(String.valueOf(subsystem.getFileName())));
        }
        for (Path namespace : KernelFiles.in(subsystem.resolve("namespaces"), "*")) {
            removal.remove(namespace);
        }
        for (Path allowed : KernelFiles.in(subsystem.resolve("allowed_hosts"), "*")) {
            Files.delete(allowed);
        }
        removal.remove(subsystem);
    }

    /**
     * Removes all of Ringpull's subsystems, hosts and ports, regardless of which process created them. Other entries in
     * configfs are not touched.
     */
    void sweep() throws IOException {
        if (!Files.isDirectory(root)) {
            return;
        }
        int found = 0;
        for (Path subsystem : KernelFiles.in(root.resolve("subsystems"), KernelNames.SUBSYSTEM + "*")) {
            removeSubsystem(subsystem);
            found++;
        }
        for (Path host : KernelFiles.in(root.resolve("hosts"), KernelNames.HOST + "*")) {
            removal.remove(host);
            found++;
        }
        for (int number = FIRST_PORT; number < FIRST_PORT + PORTS_MAX; number++) {
            Path port = root.resolve("ports").resolve(Integer.toString(number));
            if (Files.exists(port)) {
                removal.remove(port);
                found++;
            }
        }
        if (found > 0) {
            log.info("removed {} subsystems, hosts and ports that an earlier helper left", found);
        }
    }

    private Path subsystem(HelperRequest.Session session) {
        return root.resolve("subsystems").resolve(session.subsystem());
    }

    private Path host(HelperRequest.Session session) {
        return root.resolve("hosts").resolve(session.host());
    }

    private Path namespace(HelperRequest.Session session, int number) {
        return subsystem(session).resolve("namespaces").resolve(Integer.toString(number));
    }
}
