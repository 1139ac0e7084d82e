package ringpull.cli.doctor;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.OptionalDouble;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.config.Config;
import ringpull.host.helper.HelperClient;
import ringpull.host.os.FileSystem;
import ringpull.host.os.Pressure;

/**
 * Checks this host's prerequisites for NVMe over Fabrics: kernel modules, configfs, the helper, and a file system whose
 * files can be exported. Not thread-safe.
 */
final class NvmeofHost {
    private static final Duration HELPER_WAIT = Duration.ofSeconds(10);
    private static final Pattern AVAILABLE = Pattern.compile("MemAvailable: +(\\d{1,15}) kB");
    private static final String GUIDE =
            "see docs/reference/nvme-over-fabrics.md on the kernel, its modules and the helper";

    private final Config.Nvmeof settings;
    private final Path socket;
    private final Path state;
    private final Path root;
    private final Helper helper;
    private final List<Diagnosis> diagnoses = new ArrayList<>();

    /** Asks the helper which NVMe-oF roles the kernel supports. */
    @FunctionalInterface
    interface Helper {
        HelperClient.Abilities ask(Path socket) throws IOException;
    }

    /**
     * @param socket the path of the helper's socket
     * @param state the daemon's state directory
     * @param root {@code /}, except in tests
     */
    NvmeofHost(Config.Nvmeof settings, Path socket, Path state, Path root, Helper helper) {
        this.settings = settings;
        this.socket = socket;
        this.state = state;
        this.root = root;
        this.helper = helper;
    }

    static HelperClient.Abilities askHelper(Path socket) throws IOException {
        try (HelperClient client = HelperClient.connect(socket)) {
            return client.probe(HELPER_WAIT);
        }
    }

    boolean isWanted() {
        return settings.enabled();
    }

    /** Runs the checks. The results are in the order in which problems should be fixed. */
    List<Diagnosis> examine() throws IOException {
        if (!settings.enabled()) {
            diagnoses.add(Diagnosis.ok(
                    "[nvmeof] enabled",
                    "false: this node neither exports nor reads blobs over NVMe" + " over Fabrics"));
            return diagnoses;
        }
        String fabric = settings.fabric().name().toLowerCase(Locale.ROOT);
        diagnoses.add(Diagnosis.ok("[nvmeof] enabled", "true, over " + fabric + " port " + settings.port()));
        configfs();
        modules(fabric);
        helper();
        files();
        memory();
        processors();
        return diagnoses;
    }

    private void configfs() {
        if (read("proc/mounts").lines().anyMatch(line -> line.contains(" configfs "))) {
            diagnoses.add(Diagnosis.ok("configfs", "mounted"));
        } else {
            diagnoses.add(Diagnosis.note(
                    "configfs",
                    "not mounted: this node cannot export blobs",
                    "mount -t configfs none /sys/kernel/config"));
        }
    }

    private void modules(String fabric) {
        module("nvmet", root.resolve("sys/kernel/config/nvmet"), "export blobs");
        module("nvmet-" + fabric, root.resolve("sys/module/nvmet_" + fabric), "show blobs");
        module("nvme-fabrics", root.resolve("dev/nvme-fabrics"), "read from others");
        module("nvme-" + fabric, root.resolve("sys/module/nvme_" + fabric), "read from others");
    }

    /** @param sign a file that exists if the module is loaded */
    private void module(String name, Path sign, String purpose) {
        Path modules = root.resolve("lib/modules").resolve(release());
        Pattern file = Pattern.compile("(?m)/" + name.replace("-", "[-_]") + "\\.ko");
        if (Files.exists(sign)) {
            diagnoses.add(Diagnosis.ok(name, "available"));
        } else if (contains(modules.resolve("modules.builtin"), file)) {
            diagnoses.add(Diagnosis.ok(name, "built in"));
        } else if (contains(modules.resolve("modules.dep"), file)) {
            diagnoses.add(Diagnosis.note(
                    name,
                    "not loaded: this node cannot " + purpose,
                    "modprobe " + name + ", then restart ringpull-helper and ringpull"));
        } else {
            diagnoses.add(Diagnosis.note(
                    name, "not found in " + modules + ": unless it is built in, this node cannot " + purpose, GUIDE));
        }
    }

    private String release() {
        String release = read("proc/sys/kernel/osrelease").strip();
        return release.isEmpty() ? "unknown" : release;
    }

    /** Queries the helper, because only it can test whether the kernel supports DH-HMAC-CHAP. */
    private void helper() {
        HelperClient.Abilities abilities;
        try {
            abilities = helper.ask(socket);
        } catch (IOException e) {
            diagnoses.add(Diagnosis.bad(
                    "helper",
                    String.valueOf(e.getMessage()),
                    "run systemctl enable --now ringpull-helper, and this command as root or as the daemon's user"));
            return;
        }
        diagnoses.add(Diagnosis.ok("helper", "answers at " + socket));
        ability("showing blobs", abilities.targetProblem());
        ability("reading from others", abilities.hostProblem());
    }

    private void ability(String subject, String problem) {
        diagnoses.add(
                problem.isEmpty()
                        ? Diagnosis.ok(subject, "supported by the kernel, with DH-HMAC-CHAP")
                        : Diagnosis.bad(subject, problem, GUIDE));
    }

    private void files() throws IOException {
        Path there = state;
        while (!Files.exists(there) && there.getParent() != null) {
            there = there.getParent();
        }
        String type = FileSystem.typeOf(there);
        String subject = "file system of " + state;
        if (FileSystem.isOverlay(there)) {
            diagnoses.add(memoryOnly(
                    subject,
                    "overlayfs: its files cannot be exported, because the kernel would report their size as 0",
                    "put [node] state on a volume with XFS (made with reflink=1) or Btrfs"));
        } else if (type.equals("xfs") || type.equals("btrfs")) {
            diagnoses.add(Diagnosis.ok(
                    subject,
                    type + ": copies share blocks" + (type.equals("xfs") ? " if it was made with reflink=1" : "")));
        } else {
            diagnoses.add(memoryOnly(
                    subject,
                    type + ": files cannot share blocks, so copies are made in memory",
                    "use XFS with reflinks, or Btrfs, where copies cost nothing"));
        }
    }

    /** Reports that exports need in-memory copies. If {@code [nvmeof] memory} is 0, nothing can be exported. */
    private Diagnosis memoryOnly(String subject, String text, String advice) {
        return settings.memoryBytes() > 0
                ? Diagnosis.note(subject, text, advice)
                : Diagnosis.bad(subject, text + "; and [nvmeof] memory is 0", advice);
    }

    private void memory() {
        Matcher line = AVAILABLE.matcher(read("proc/meminfo"));
        long available = line.find() ? Long.parseLong(line.group(1)) << 10 : Long.MAX_VALUE;
        String text = "[nvmeof] memory is " + (settings.memoryBytes() >> 20) + " MiB";
        diagnoses.add(
                settings.memoryBytes() <= available
                        ? Diagnosis.ok("memory for copies", text)
                        : Diagnosis.note(
                                "memory for copies",
                                text + ", but only " + (available >> 20) + " MiB are available",
                                "lower [nvmeof] memory"));
    }

    /** Reports CPU pressure, which decides whether readers that support both transports are told to prefer RDMA. */
    private void processors() {
        Pressure pressure = new Pressure(root.resolve("proc/pressure/cpu"));
        OptionalDouble waiting = pressure.waiting();
        String text = waiting.isEmpty()
                ? "the kernel does not report CPU pressure (boot it with psi=1)"
                : "programs waited for a CPU in " + Math.round(100 * waiting.getAsDouble()) + " % of the last 10 s";
        String first = pressure.isHigh() ? "NVMe over Fabrics first, unless cores are idle" : "RDMA first";
        diagnoses.add(Diagnosis.ok("CPUs", text + "; readers that also have RDMA use " + first));
    }

    private static boolean contains(Path file, Pattern what) {
        try {
            return what.matcher(Files.readString(file, StandardCharsets.ISO_8859_1))
                    .find();
        } catch (IOException e) {
            return false;
        }
    }

    /** Returns the file's content, or an empty string if it cannot be read. */
    private String read(String file) {
        try {
            return Files.readString(root.resolve(file), StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            return "";
        }
    }
}
