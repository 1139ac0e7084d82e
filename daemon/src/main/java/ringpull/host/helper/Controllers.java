package ringpull.host.helper;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.host.os.Descriptor;

/**
 * Drives the kernel's NVMe-oF host (initiator), which reads from the targets of other nodes. Uses
 * {@code /dev/nvme-fabrics} and the entries that appear under {@code /sys}.
 */
final class Controllers {
    private static final Logger log = LoggerFactory.getLogger(Controllers.class);
    private static final Pattern INSTANCE = Pattern.compile("instance=(\\d{1,6}),cntlid=\\d+\\s*");
    private static final int ANSWER_BYTES = 4096;

    /**
     * Timeouts in seconds. An unresponsive target is detected after {@code keep_alive_tmo}, pending reads then fail
     * after {@code fast_io_fail_tmo}, and the kernel stops reconnecting after {@code ctrl_loss_tmo}.
     */
    private static final String FAIL_FAST = ",keep_alive_tmo=5,reconnect_delay=1,fast_io_fail_tmo=2,ctrl_loss_tmo=6";

    /**
     * Number of I/O queues per controller. By default the kernel opens one connection per CPU with 128 commands each,
     * and both ends reserve memory for them. The daemon has at most 16 reads of 1 MiB in flight to one peer.
     */
    static final int CONNECTIONS = 4;

    private static final String QUEUES = ",nr_io_queues=" + CONNECTIONS + ",queue_size=32";

    /** Timeout for a namespace to appear after a rescan. It normally takes milliseconds, but longer on a slow host. */
    private static final long APPEAR_NANOS = TimeUnit.SECONDS.toNanos(4);

    private static final long POLL_MILLIS = 2;

    private final Path fabrics;
    private final Path sys;
    private final Path dev;

    Controllers() {
        this(Path.of("/dev/nvme-fabrics"), Path.of("/sys"), Path.of("/dev"));
    }

    Controllers(Path fabrics, Path sys, Path dev) {
        this.fabrics = fabrics;
        this.sys = sys;
        this.dev = dev;
    }

    /** @throws IOException with a message for the user, if the kernel has no NVMe-oF host with authentication */
    void check() throws IOException {
        if (!Files.exists(fabrics)) {
            throw new IOException("no " + fabrics + ": the kernel has no NVMe-oF host support (modprobe nvme-fabrics)");
        }
        if (!options().contains("dhchap_secret")) {
            throw new IOException("the kernel's NVMe host does not support DH-HMAC-CHAP (CONFIG_NVME_HOST_AUTH)");
        }
    }

    private String options() throws IOException {
        ByteBuffer options = ByteBuffer.allocate(ANSWER_BYTES);
        try (FileChannel channel = FileChannel.open(fabrics)) {
            channel.read(options);
        } catch (IOException e) {
            throw new IOException("cannot read the supported options from " + fabrics + ": " + e, e);
        }
        return StandardCharsets.US_ASCII.decode(options.flip()).toString();
    }

    /** One connection to one target. */
    final class Controller implements AutoCloseable {
        private final Path directory;
        private final String subsystem;

        private Controller(Path directory, String subsystem) {
            this.directory = directory;
            this.subsystem = subsystem;
        }

        /** Opens the block device of the namespace with this UUID. Never opens a namespace of another target. */
        Descriptor open(UUID name) throws IOException {
            long deadline = System.nanoTime() + APPEAR_NANOS;
            KernelFiles.write(directory.resolve("rescan_controller"), "1");
            Optional<Path> block = find(name);
            while (block.isEmpty()) {
                if (System.nanoTime() > deadline) {
                    throw new IOException("the target does not export " + name);
                }
                try {
                    Thread.sleep(POLL_MILLIS);
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                    throw new InterruptedIOException("interrupted while waiting for " + name);
                }
                block = find(name);
            }
            String node = String.valueOf(block.get().getFileName());
            Descriptor device = Descriptor.openDirect(dev.resolve(node));
            try {
                checkOpened(device, block.get());
                return device;
            } catch (IOException | RuntimeException e) {
                device.close();
                throw e;
            }
        }

        private Optional<Path> find(UUID name) throws IOException {
            for (Path block : KernelFiles.in(sys.resolve("block"), "nvme*n*")) {
                // The hidden paths of a multipath namespace have no device node.
                if (KernelFiles.read(block.resolve("uuid")).equals(name.toString())
                        && KernelFiles.read(block.resolve("device/subsysnqn")).equals(subsystem)
                        && !KernelFiles.read(block.resolve("hidden")).equals("1")
                        && !KernelFiles.read(block.resolve("size")).equals("0")) {
                    return Optional.of(block);
                }
            }
            return Optional.empty();
        }

        /**
         * Checks that the device node was not reassigned to another disk before it was opened. Also rejects a disk with
         * partitions, because an exported blob never has any.
         */
        private void checkOpened(Descriptor device, Path block) throws IOException {
            long opened = (Long) Files.getAttribute(device.path(), "unix:rdev");
            long major = (opened >>> 8) & 0xfff;
            long minor = (opened & 0xff) | ((opened >>> 12) & 0xfff00);
            if (!KernelFiles.read(block.resolve("dev")).equals(major + ":" + minor)) {
                throw new IOException(block + " now refers to another disk");
            }
            if (!KernelFiles.in(block.toRealPath(), block.getFileName() + "p*").isEmpty()) {
                throw new IOException("the target exports a disk with partitions, which cannot be a blob");
            }
        }

        /** Disconnects from the target. Reads in flight fail. */
        @Override
        public void close() {
            disconnect(directory, subsystem);
        }
    }

    /** Connects to a target. Blocks for as long as the kernel waits for the target to respond. */
    Controller connect(HelperRequest.Connect request) throws IOException {
        NvmeofEndpoint endpoint = request.endpoint();
        String options = "transport=" + endpoint.fabric().word() + ",traddr=" + endpoint.host() + ",trsvcid="
                + endpoint.port() + ",nqn=" + request.session().subsystem() + ",hostnqn="
                + request.session().host() + ",hostid=" + request.session().hostId() + FAIL_FAST + QUEUES
                + ",dhchap_secret="
                + KernelNames.secret(request.key());
        ByteBuffer answer = ByteBuffer.allocate(ANSWER_BYTES);
        try (FileChannel channel = FileChannel.open(fabrics, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
            channel.write(ByteBuffer.wrap(options.getBytes(StandardCharsets.US_ASCII)));
            channel.read(answer);
        } catch (IOException e) {
            throw new IOException("cannot connect to " + endpoint + ": " + e.getMessage(), e);
        }
        String text = StandardCharsets.US_ASCII.decode(answer.flip()).toString();
        Matcher matcher = INSTANCE.matcher(text);
        if (!matcher.matches()) {
            throw new IOException(fabrics + " answers \"" + text.strip() + "\"");
        }
        return new Controller(
                sys.resolve("class/nvme/nvme" + matcher.group(1)),
                request.session().subsystem());
    }

    private static void disconnect(Path directory, String subsystem) {
        // The kernel has already removed a lost controller, and may have reused its number.
        if (!KernelFiles.read(directory.resolve("subsysnqn")).equals(subsystem)) {
            return;
        }
        try {
            KernelFiles.write(directory.resolve("delete_controller"), "1");
        } catch (IOException e) {
            log.warn("cannot disconnect an NVMe controller: {}", e.getMessage());
        }
    }

    /** Disconnects from all Ringpull targets, regardless of which process connected to them. */
    void sweep() throws IOException {
        for (Path directory : KernelFiles.in(sys.resolve("class/nvme"), "nvme*")) {
            String subsystem = KernelFiles.read(directory.resolve("subsysnqn"));
            if (subsystem.startsWith(KernelNames.SUBSYSTEM)) {
                disconnect(directory, subsystem);
            }
        }
    }
}
