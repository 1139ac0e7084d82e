package ringpull.cli.doctor;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.cli.common.MirrorOption;
import ringpull.cli.common.Table;
import ringpull.core.config.Config;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/** {@code ringpull doctor}. */
@Command(
        name = "doctor",
        header = "Check this host and its daemon, or measure their speed.",
        description = {
            "For the mirror, reports whether other users of this host could take its port while the daemon is down,"
                    + " and whether containerd has a setting that damages images. It also checks the kernel's"
                    + " neighbour table, and the path and the file system of each [[share]].",
            "",
            "For RDMA, checks libdisni and its libraries, the kernel's devices with their links, rates and"
                    + " GIDs, the addresses in [peer] rdma, the MTU, and how much memory the user who runs this"
                    + " command may lock. For NVMe over Fabrics, checks configfs, the kernel modules, the root helper"
                    + " and the kernel's features, the file system of the store, and the memory.",
            "",
            "The report ends with the problems of the running daemon, as ringpull status lists them, such as a"
                    + " containerd that bypasses the mirror. Those do not affect the exit code, nor does a daemon that"
                    + " is down.",
            "",
            "The command changes nothing. Exits with code 3 if the configuration enables RDMA or NVMe over Fabrics and"
                    + " something prevents its use, if a share is unusable, or if a measurement fails."
        },
        footer = {
            "  ringpull doctor",
            "  ringpull doctor --config ./ringpull.toml --json",
            "  ringpull doctor --speed node-017",
            "",
            "Keys of --json: rdma {wanted, usable}, findings [subject, level, text, advice], ports [device, port,"
                + " state, link, rate, interfaces, mtu, gids [index, value, type]], nvmeof {wanted, usable, findings"
                + " [subject, level, text, advice]}, mirror {findings [subject, level, text, advice]}, shares"
                + " {findings [subject, level, text, advice]}, daemon {answered, failure, problems}. With --speed:"
                + " node, stages [name, bytes_per_second, note, failed], limit, limit_bytes_per_second, advice,"
                + " reverse (the same keys for the download by NODE; without stages, its advice says why)"
        })
public final class DoctorCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Option(
            names = "--config",
            paramLabel = "FILE",
            description = {
                "The configuration file. Every key has a default.",
                "Default: /etc/ringpull/ringpull.toml if it exists."
            })
    private Optional<Path> config = Optional.empty();

    @Option(names = "--json", description = "Print the result as one line of JSON. The keys are listed below.")
    private boolean json;

    @Option(
            names = "--speed",
            paramLabel = "NODE",
            description = "Instead, measure downloads from NODE and to it. Each daemon reads generated data over each"
                    + " transport for two seconds, and measures its hashing and its disk. Names each direction's limit"
                    + " and what would lift it. Stores and evicts nothing. For administrators.")
    private Optional<String> speed = Optional.empty();

    @Option(
            names = "--socket",
            paramLabel = "PATH",
            defaultValue = "${env:RINGPULL_SOCKET}",
            description = "The daemon's control socket. Default: the value of RINGPULL_SOCKET, or else [node]"
                    + " control_socket of --config, or else /run/ringpull/control.sock.")
    private Optional<Path> socket = Optional.empty();

    private final boolean pod;

    /** @param pod whether the command runs in a Kubernetes Pod */
    public DoctorCommand(boolean pod) {
        this.pod = pod;
    }

    private Path socket() throws IOException {
        if (socket.isPresent() || config.isEmpty()) {
            return socket.orElse(ControlCommand.STANDARD_SOCKET);
        }
        return MirrorOption.configuration(config).node().controlSocket();
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (speed.isPresent()) {
            return SpeedReport.run(
                    socket(), speed.get(), json, spec.commandLine().getOut());
        }
        Config settings = MirrorOption.configuration(config);
        Doctor.Report report = new Doctor(settings).examine();
        List<Diagnosis> shares = ShareChecks.examine(settings.shares());
        DaemonReport daemon =
                DaemonReport.ask(socket(), pod, Timeouts.ofProcess().of(Wait.DAEMON_PROBE));
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            ObjectNode all = json(report);
            json(shares, all.putObject("shares").putArray("findings"));
            all.set("daemon", daemon.json());
            Json.print(out, all);
        } else {
            print(report, out);
            if (!shares.isEmpty()) {
                out.println();
                table(shares, out);
                advice(shares, out);
            }
            out.println();
            daemon.print(out);
        }
        boolean well = report.rdmaWanted() == report.rdmaUsable()
                && report.nvmeofWanted() == report.nvmeofUsable()
                && shares.stream().noneMatch(share -> share.level() == Diagnosis.Level.BAD);
        return well ? ExitCode.DONE : ExitCode.ACTION_NEEDED;
    }

    private static void print(Doctor.Report report, PrintWriter out) {
        table(report.mirrorDiagnoses(), out);
        advice(report.mirrorDiagnoses(), out);
        out.println();
        table(report.rdmaDiagnoses(), out);
        for (RdmaPort port : report.ports()) {
            for (RdmaPort.Gid gid : port.gids()) {
                out.println("  "
                        + port.device() + " port " + port.number() + " GID " + gid.index() + ": "
                        + gid.value() + " " + gid.type());
            }
        }
        out.println();
        out.println(
                report.rdmaUsable()
                        ? "RDMA can be used with members that have it too; ringpull status shows whether it works"
                        : report.rdmaWanted()
                                ? "RDMA is NOT used: blobs go over TCP"
                                : "RDMA is not used: [peer] rdma names no address");
        advice(report.rdmaDiagnoses(), out);
        out.println();
        table(report.nvmeofDiagnoses(), out);
        out.println();
        out.println(
                report.nvmeofUsable()
                        ? "NVMe over Fabrics is used with members that have it too, if RDMA is not used or the holder"
                                + " is short of CPU"
                        : report.nvmeofWanted()
                                ? "NVMe over Fabrics is NOT fully usable: the affected transfers use TCP"
                                : "NVMe over Fabrics is not used: [nvmeof] enabled is false");
        advice(report.nvmeofDiagnoses(), out);
    }

    private static void table(List<Diagnosis> diagnoses, PrintWriter out) {
        Table table = new Table("SUBJECT", "STATE", "FOUND");
        for (Diagnosis diagnosis : diagnoses) {
            table.row(diagnosis.subject(), diagnosis.level().name().toLowerCase(Locale.ROOT), diagnosis.text());
        }
        table.print(out);
    }

    private static void advice(List<Diagnosis> diagnoses, PrintWriter out) {
        for (Diagnosis diagnosis : diagnoses) {
            if (!diagnosis.advice().isEmpty()) {
                out.println("  - " + diagnosis.subject() + ": " + diagnosis.advice());
            }
        }
    }

    private static void json(List<Diagnosis> diagnoses, ArrayNode array) {
        for (Diagnosis diagnosis : diagnoses) {
            array.addObject()
                    .put("subject", diagnosis.subject())
                    .put("level", diagnosis.level().name().toLowerCase(Locale.ROOT))
                    .put("text", diagnosis.text())
                    .put("advice", diagnosis.advice());
        }
    }

    public static ObjectNode json(Doctor.Report report) {
        ObjectNode json = Json.object();
        json.putObject("rdma").put("wanted", report.rdmaWanted()).put("usable", report.rdmaUsable());
        json(report.rdmaDiagnoses(), json.putArray("findings"));
        ObjectNode nvmeof = json.putObject("nvmeof");
        nvmeof.put("wanted", report.nvmeofWanted()).put("usable", report.nvmeofUsable());
        json(report.nvmeofDiagnoses(), nvmeof.putArray("findings"));
        json(report.mirrorDiagnoses(), json.putObject("mirror").putArray("findings"));
        ArrayNode ports = json.putArray("ports");
        for (RdmaPort port : report.ports()) {
            ObjectNode entry = ports.addObject()
                    .put("device", port.device())
                    .put("port", port.number())
                    .put("state", port.state())
                    .put("link", port.link())
                    .put("rate", port.rate());
            port.interfaces().forEach(entry.putArray("interfaces")::add);
            entry.put("mtu", port.mtu());
            ArrayNode gids = entry.putArray("gids");
            for (RdmaPort.Gid gid : port.gids()) {
                gids.addObject()
                        .put("index", gid.index())
                        .put("value", gid.value())
                        .put("type", gid.type());
            }
        }
        return json;
    }
}
