package ringpull.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.cli.doctor.Diagnosis;
import ringpull.cli.doctor.Doctor;
import ringpull.cli.doctor.DoctorCommand;
import ringpull.cli.doctor.RdmaPort;
import ringpull.cli.setup.RepairContainerdCommand;
import ringpull.host.containerd.ContentClient;
import ringpull.host.containerd.IngestRepair;

/** All keys of {@code --json}, and the types behind them, of the commands that examine or change this host. */
class HostJsonTest {
    private static final String MIRROR = "--mirror=http://127.0.0.1:7745";

    @TempDir
    Path directory;

    private static JsonNode json(String text) throws IOException {
        return new ObjectMapper().readTree(text);
    }

    /** The same tree with the type of each value in its place, and of each list the first entry. */
    private static JsonNode types(JsonNode node) {
        JsonNodeFactory nodes = JsonNodeFactory.instance;
        return switch (node) {
            case ObjectNode object -> {
                ObjectNode types = nodes.objectNode();
                object.properties().forEach(entry -> types.set(entry.getKey(), types(entry.getValue())));
                yield types;
            }
            case ArrayNode array -> {
                assertThat(array).as("a list that shows its type").isNotEmpty();
                yield nodes.arrayNode().add(types(array.get(0)));
            }
            default -> nodes.textNode(node.getNodeType().name());
        };
    }

    @Test
    void doctor() throws IOException {
        Diagnosis mirror = new Diagnosis("[mirror] port", Diagnosis.Level.NOTE, "7745", "take 330");
        Diagnosis rdma = new Diagnosis("libdisni", Diagnosis.Level.OK, "loaded", "");
        Diagnosis nvmeof = new Diagnosis("helper", Diagnosis.Level.BAD, "it does not answer", "start it");
        RdmaPort port = new RdmaPort(
                "mlx5_0",
                1,
                "ACTIVE",
                "Ethernet",
                "100 Gb/sec",
                List.of(new RdmaPort.Gid(3, "fe80::1", "RoCE v2")),
                List.of("eth7"),
                1500);
        Doctor.Report report =
                new Doctor.Report(List.of(mirror), List.of(rdma), List.of(port), true, List.of(nvmeof), true);

        assertThat(json(DoctorCommand.json(report).toString())).isEqualTo(json("""
            {"rdma": {"wanted": true, "usable": true},
             "findings": [{"subject": "libdisni", "level": "ok", "text": "loaded", "advice": ""}],
             "nvmeof": {"wanted": true, "usable": false, "findings": [
               {"subject": "helper", "level": "bad", "text": "it does not answer", "advice": "start it"}]},
             "mirror": {"findings": [
               {"subject": "[mirror] port", "level": "note", "text": "7745", "advice": "take 330"}]},
             "ports": [
               {"device": "mlx5_0", "port": 1, "state": "ACTIVE", "link": "Ethernet", "rate": "100 Gb/sec",
                "interfaces": ["eth7"], "mtu": 1500,
                "gids": [{"index": 3, "value": "fe80::1", "type": "RoCE v2"}]}]}
            """));
    }

    @Test
    void repairContainerd() throws IOException {
        ContentClient.Ingest ingest = new ContentClient.Ingest("default", "layer-sha256:aa", 9_007_199_254_740_993L, 2);
        IngestRepair.Result result =
                new IngestRepair.Result(ingest, IngestRepair.Finding.NOT_COMPARED, false, "no daemon");

        assertThat(json(RepairContainerdCommand.json(List.of(result)).toString()))
                .isEqualTo(json("""
                    {"ingests": [
                      {"namespace": "default", "ref": "layer-sha256:aa", "offset": 9007199254740993, "total": 2,
                       "finding": "not_compared", "aborted": false, "detail": "no daemon"}]}
                    """));
    }

    @Test
    void setupContainerd() throws IOException {
        Path hosts = directory.resolve("certs.d");
        Path config = Files.writeString(directory.resolve("config.toml"), "version = 2\n");
        Files.createDirectories(hosts.resolve("_default"));
        Files.writeString(hosts.resolve("_default/hosts.toml"), "server = \"https://elsewhere.example\"\n");

        Ran ran = Ran.of(
                "setup",
                "containerd",
                "--force",
                MIRROR,
                "--json",
                "--hosts-dir=" + hosts,
                "--containerd-config=" + config);

        ObjectNode answer = (ObjectNode) ran.json();
        assertThat(List.of(answer.remove("removed"), answer.remove("advice"))).allMatch(JsonNode::isArray);
        assertThat(types(answer)).isEqualTo(json("""
            {"written": ["STRING"], "backups": ["STRING"], "findings": [{"problem": "STRING", "remedy": "STRING"}],
             "trial": "STRING"}
            """));
    }

    @Test
    void setupPodman() throws IOException {
        Path podman = directory.resolve("registries.conf.d");
        Files.writeString(directory.resolve("registries.conf"), "[[registry]]\nprefix = \"quay.io\"\n");
        String[] setup = {"setup", "podman", MIRROR, "--json", "--registries-dir=" + podman, "docker.io", "quay.io"};

        ObjectNode answer = (ObjectNode) Ran.of(setup).json();

        assertThat(answer.remove("removed")).isEmpty();
        assertThat(types(answer))
                .isEqualTo(json("{\"written\": [\"STRING\"], \"findings\": [{\"problem\": \"STRING\", \"remedy\":"
                        + " \"STRING\"}]}"));
    }

    @Test
    void setupStargz() throws IOException {
        Path file = directory.resolve("config.toml");

        ObjectNode answer =
                (ObjectNode) Ran.of("setup", "stargz", MIRROR, "--json", "--stargz-config=" + file, "docker.io")
                        .json();

        assertThat(answer.remove("removed")).isEmpty();
        assertThat(types(answer))
                .isEqualTo(json("{\"written\": [\"STRING\"], \"findings\": [{\"problem\": \"STRING\", \"remedy\":"
                        + " \"STRING\"}]}"));
    }

    @Test
    void pki() throws IOException {
        String folder = "--dir=" + directory;

        assertThat(types(Ran.of("pki", "init", "--json", folder).json())).isEqualTo(json("""
            {"certificate": "STRING", "key": "STRING", "cluster": "STRING", "expires": "STRING"}
            """));
        assertThat(types(Ran.of("pki", "issue", "--json", folder, "--name=a", "--days=1")
                        .json()))
                .isEqualTo(json("""
                    {"certificate": "STRING", "key": "STRING", "ca": "STRING", "identity": "STRING", "expires": "STRING"}
                    """));
        Path key = directory.resolve("ca.key");
        Ran inspected = Ran.of("pki", "inspect", "--json", "--key=" + key, directory + "/a.pem");
        assertThat(types(inspected.json())).isEqualTo(json("""
            {"certificates": [
              {"subject": "STRING", "issuer": "STRING", "authority": "BOOLEAN", "identity": "STRING",
               "cluster": "STRING", "member_id": "STRING", "sha256": "STRING", "key_sha256": "STRING",
               "valid_from": "STRING", "valid_until": "STRING"}],
             "key": {"file": "STRING", "matches": "BOOLEAN"},
             "ca": {"file": "STRING", "vouches": "BOOLEAN"},
             "problems": ["STRING"]}
            """));
    }

    @Test
    void pkiWithoutAKeyAndAnAuthority() throws IOException {
        Ran.of("pki", "init", "--dir=" + directory);
        Path alone = Files.createDirectories(directory.resolve("alone")).resolve("cert.pem");
        Files.copy(directory.resolve("ca.pem"), alone);

        JsonNode report = Ran.of("pki", "inspect", "--json", alone.toString()).json();

        assertThat(report.get("key").isNull()).isTrue();
        assertThat(report.get("ca").isNull()).isTrue();
    }
}
