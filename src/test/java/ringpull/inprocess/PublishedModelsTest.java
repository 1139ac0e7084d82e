package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.delta.Checkpoints;
import ringpull.core.signature.TestSigner;
import ringpull.core.text.Mapper;
import ringpull.origin.hub.ModelHub;

/** The published names that {@code [hub] published} opens to loaders and to {@code hf://}. */
class PublishedModelsTest extends HubRingFixture {
    private static final String MODEL = "acme/policy";
    private static final String INFO = "/api/models/" + MODEL;
    private static final String RESOLVE = "/" + MODEL + "/resolve/";
    private static final String FILE = "weights/model.safetensors";
    private static final String LIST = "published = ['acme/*']\n[users]\ngroups = ['*']\n";

    private int folders;

    private LocalNode node(String more) throws IOException, InterruptedException {
        return ring.grow(1, config -> config.more("[hub]\nendpoints = ['" + hub.url() + "']\n" + more))
                .getFirst();
    }

    /** Returns the commit. */
    private String publish(LocalNode node, String name, Map<String, byte[]> files, String... more) throws IOException {
        Path folder = temp.resolve("step" + folders++);
        Files.createDirectories(folder.resolve("empty-folder"));
        for (Map.Entry<String, byte[]> file : files.entrySet()) {
            Files.createDirectories(folder.resolve(file.getKey()).resolveSibling(""));
            Files.write(folder.resolve(file.getKey()), file.getValue());
        }
        List<String> command =
                new ArrayList<>(List.of("add", folder.toString(), "--name", name, "--copies=1", "--json"));
        command.addAll(List.of(more));
        JsonNode added = node.ringpull(command.toArray(String[]::new)).json();
        return Digest.parse(added.path("root").asText()).hex().substring(0, 40);
    }

    private static Map<String, byte[]> model(byte[] weights) {
        return Map.of(FILE, weights, "config.json", CONFIG, "__init__.py", new byte[0]);
    }

    private static JsonNode json(LocalNode node, String path) throws IOException, InterruptedException {
        return Mapper.JSON.readTree(node.send("GET", path).body());
    }

    private static String error(LocalNode node, String path) throws IOException, InterruptedException {
        HttpResponse<byte[]> response = node.send("GET", path);
        return response.statusCode() + " " + header(response, "x-error-code");
    }

    private static HttpResponse<String> post(LocalNode node, String path, String type, String body)
            throws IOException, InterruptedException {
        try (HttpClient http =
                HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()) {
            return http.send(
                    HttpRequest.newBuilder(node.mirror().resolve(path))
                            .header("Content-Type", type)
                            .POST(HttpRequest.BodyPublishers.ofString(body))
                            .build(),
                    HttpResponse.BodyHandlers.ofString());
        }
    }

    private Ran pullAsUser(LocalNode node, String name, Path to) {
        return Ran.pull(
                Config.Users.socket(node.socket()), Map.of("HOME", temp.toString()), name, "--to", to.toString());
    }

    @Test
    void aLoadStaysAtItsCommitWhileTheNameMoves() throws Exception {
        LocalNode trainer = node(LIST);
        LocalNode server = node(LIST);
        String first = publish(trainer, MODEL, model(WEIGHTS));
        JsonNode info = json(server, INFO + "/revision/main");
        assertThat(server.send("GET", RESOLVE + "main/" + FILE).body()).isEqualTo(WEIGHTS);
        server.awaitIdle();
        byte[] tuned = Checkpoints.step(new Random(1), WEIGHTS);

        String second = publish(trainer, MODEL, model(tuned));

        assertThat(info.path("sha").asText()).isEqualTo(first);
        assertThat(info.findValuesAsText("rfilename")).containsExactly("__init__.py", "config.json", FILE);
        assertThat(header(server.send("HEAD", RESOLVE + "main/" + FILE), "x-repo-commit"))
                .isEqualTo(second);
        assertThat(server.send("GET", RESOLVE + "main/" + FILE).body()).isEqualTo(tuned);
        server.awaitIdle();
        assertThat(server.trace(Digest.of(tuned)).toString()).contains("reused");
        assertThat(server.ringpull("ls").out()).contains("ring://" + MODEL);
        LocalNode late = node(LIST);
        assertThat(late.send("GET", RESOLVE + first + "/" + FILE, "Range", "bytes=3-9")
                        .body())
                .isEqualTo(Arrays.copyOfRange(WEIGHTS, 3, 10));
        assertThat(late.send("GET", "/hf" + RESOLVE + first + "/" + FILE, TOKEN).body())
                .isEqualTo(WEIGHTS);
        assertThat(error(late, RESOLVE + first + "/__init__.py")).isEqualTo("200 ");
        assertThat(error(late, "/_xet/token/verified" + RESOLVE + first + "/" + FILE))
                .isEqualTo("200 ");
        assertThat(hub.requests()).isEmpty();
    }

    @Test
    void noSpellingOrRouteOfAListedModelReachesTheHub() throws Exception {
        LocalNode node = node("published = ['acme/*', 'solo']");
        String commit = publish(node, MODEL, model(WEIGHTS));
        publish(node, "solo", model(WEIGHTS));
        String secret = publish(node, "ACME/secret", Map.of("key", CONFIG));

        assertThat(json(node, "/api/models/ACME/Policy").path("sha").asText()).isEqualTo(commit);
        assertThat(error(node, "/solo/resolve/main/config.json")).isEqualTo("200 ");
        assertThat(error(node, INFO + "/auth-check")).isEqualTo("200 ");
        assertThat(error(node, "/api/models/acme/unknown")).isEqualTo("404 RepoNotFound");
        assertThat(error(node, "/%61cme/policy/resolve/main/config.json")).startsWith("404");
        assertThat(error(node, "/api/models/solo/discussions")).startsWith("404");
        assertThat(error(node, "/ACME/secret/resolve/main/key")).isEqualTo("404 RevisionNotFound");
        assertThat(error(node, RESOLVE + secret + "/key")).isEqualTo("404 RevisionNotFound");
        assertThat(error(node, RESOLVE + "v1/config.json")).isEqualTo("404 RevisionNotFound");
        for (String path : List.of(
                RESOLVE + "main/missing.json",
                RESOLVE + "main/./config.json",
                "/acme/policy/raw/main/config.json",
                "/acme/policy.git/info/refs?service=git-upload-pack",
                "/solo.git/info/refs",
                "/api/models/solo/commits/main",
                INFO + "/discussions",
                INFO + "/xet-read-token/main",
                "/api/resolve-cache/models/acme/policy/" + commit + "/config.json")) {
            assertThat(error(node, path)).as(path).isEqualTo("404 EntryNotFound");
        }
        String body = "{\"name\":\"policy\",\"organization\":\"Acme\",\"type\":null}";
        for (String path : List.of(
                INFO + "/preupload/main",
                INFO + "/commit/main",
                "/acme/policy.git/info/lfs/objects/batch",
                "/api/repos/create")) {
            assertThat(post(node, path, "application/json", body).statusCode())
                    .as(path)
                    .isEqualTo(403);
        }
        for (String padding : List.of("", "paths=missing&".repeat(500))) {
            assertThat(post(
                                    node,
                                    INFO + "/paths-info/main",
                                    "application/x-www-form-urlencoded",
                                    padding + "paths=weights%2Fmodel.safetensors")
                            .body())
                    .contains(Digest.of(WEIGHTS).hex());
        }
        assertThat(node.run("pull", "hf://Acme/unknown").exitCode()).isEqualTo(5);
        assertThat(hub.requests()).isEmpty();

        snapshot(node);
        List<String> created = new CopyOnWriteArrayList<>();
        hub.route("/api/repos/create", exchange -> {
            created.add(new String(exchange.getRequestBody().readAllBytes(), UTF_8));
            exchange.sendResponseHeaders(200, -1);
        });
        String other = body.replace("Acme", "other");
        assertThat(post(node, "/api/repos/create", "application/json", other).statusCode())
                .isEqualTo(200);
        assertThat(created).containsExactly(other);
    }

    @Test
    void pathsThatTheHubMayNormalizeAndWritesThatNameAModelInTheirBodyStayHere() throws Exception {
        LocalNode node = node("published = ['acme/policy', 'solo']");
        String file = "/resolve/main/config.json";

        for (String path : List.of(
                "./acme/policy" + file,
                "acme/./policy" + file,
                "acme//policy" + file,
                "x/%2e%2e/acme/policy" + file,
                "datasets/%252E%252E/solo" + file,
                "acme/policy.git" + file,
                "api//models/acme/policy",
                "api/models/./solo/tree/main",
                "api/models/acme/policy.git/revision/main")) {
            assertThat(error(node, "/hf/" + path)).as(path).startsWith("404");
        }
        assertThat(node.run("pull", "hf://acme/policy.git").exitCode()).isEqualTo(5);
        String json = "application/json";
        String create = "{\"name\":\"solo\"}";
        assertThat(List.of(
                        post(node, "/api/models/other/base/duplicate", json, "{\"repository\":\"acme/policy\"}"),
                        post(node, "/api/models/solo/duplicate", json, "{\"repository\":\"other/copy\"}"),
                        post(node, "/api/repos/create/", json, create),
                        post(node, "/api/repos/create", json, " ".repeat(40_000) + create)))
                .extracting(HttpResponse::statusCode)
                .containsExactly(403, 403, 403, 413);
        assertThat(hub.requests()).isEmpty();

        for (String path : List.of("solo/other" + file, "other/base/resolve/main//config.json")) {
            var _ = node.send("GET", "/hf/" + path);
            assertThat(hub.requests()).anyMatch(request -> request.contains(path));
        }
    }

    @Test
    void aRolloutReachesAnUnlistedNodeAsADeltaWithoutTheHub() throws Exception {
        LocalNode trainer = node(LIST);
        LocalNode unlisted = node("");
        publish(trainer, MODEL, model(WEIGHTS));
        trainer.ringpull("pull", "--everywhere", "hf://" + MODEL);
        byte[] tuned = Checkpoints.step(new Random(1), WEIGHTS);
        publish(trainer, MODEL, model(tuned));

        JsonNode rollout = trainer.ringpull("pin", "--everywhere", "hf://" + MODEL, "--json")
                .json();

        assertThat(unlisted.storedFile(Digest.of(tuned))).hasBinaryContent(tuned);
        assertThat(rollout.path("downloaded_bytes").asLong()).isBetween(1L, tuned.length / 2L + 10_000);
        assertThat(hub.requests()).isEmpty();
    }

    @Test
    void anUnlistedNodeStaysClosedWhileTheHubIsDown() throws Exception {
        LocalNode listed = node(LIST);
        LocalNode unlisted = node("[users]\ngroups = ['*']");
        String commit = publish(unlisted, MODEL, model(WEIGHTS));
        publish(unlisted, "other/policy", model(WEIGHTS));
        hub.stop();

        assertThat(listed.send("GET", RESOLVE + "main/" + FILE).body()).isEqualTo(WEIGHTS);
        listed.ringpull("pin", "hf://" + MODEL);
        assertThat(pullAsUser(listed, "hf://" + MODEL, temp.resolve("to")).exitCode())
                .isZero();

        assertThat(temp.resolve("to").resolve(FILE)).hasBinaryContent(WEIGHTS);
        assertThat(pullAsUser(listed, "ring://other/policy", temp.resolve("no")).exitCode())
                .isNotZero();
        for (String path : List.of(INFO, INFO + "/tree/" + commit, RESOLVE + commit + "/" + FILE)) {
            assertThat(ring.whileTimePasses(() -> unlisted.send("GET", path)).statusCode())
                    .as(path)
                    .isGreaterThanOrEqualTo(400);
        }
    }

    @Test
    void aListedNameIgnoresWhatOtherNodesGetFromTheHub() throws Exception {
        LocalNode unlisted = node("");
        LocalNode listed = node("published = ['team/*']");
        snapshot(unlisted);

        assertThat(error(listed, FILES + "main/config.json")).isEqualTo("404 RevisionNotFound");
        assertThat(error(listed, AT_COMMIT + "config.json")).isEqualTo("404 RevisionNotFound");
        publish(listed, ModelHub.MODEL, Map.of("config.json", WEIGHTS));

        assertThat(listed.send("GET", FILES + "main/config.json").body()).isEqualTo(WEIGHTS);
        assertThat(unlisted.send("GET", FILES + "main/config.json").body()).isEqualTo(CONFIG);
    }

    @Test
    void commandsTakeAListedModel() throws Exception {
        LocalNode trainer = node(LIST);
        LocalNode server = node(LIST);
        String first = publish(trainer, MODEL, model(WEIGHTS));
        String name = "hf://" + MODEL;

        server.ringpull("pull", name, "--include", "*.json");
        assertThat(server.ringpull("ls", name).out()).endsWith("partial\n");
        trainer.ringpull("pin", "--everywhere", name);
        JsonNode listed = server.ringpull("ls", "--everywhere", name, "--json").json();
        assertThat(listed.at("/entries/0/version").asText()).isEqualTo(first);
        assertThat(listed.at("/entries/0/pinned_nodes").asInt()).isEqualTo(2);
        assertThat(listed.at("/entries/0/complete").asBoolean()).isTrue();
        assertThat(server.ringpull("holders", name).out()).contains(FILE);
        assertThat(server.ringpull("trace", name).out()).contains(FILE);

        byte[] tuned = Checkpoints.step(new Random(1), WEIGHTS);
        publish(server, MODEL, model(tuned), "--base", name);
        trainer.ringpull("pull", name + "@" + first.substring(0, 12), "--to", temp + "/old");
        assertThat(trainer.ringpull("pull", name, "--to", temp + "/new", "--json")
                        .json()
                        .path("bytes_reused")
                        .asLong())
                .isPositive();
        assertThat(temp.resolve("old").resolve(FILE)).hasBinaryContent(WEIGHTS);
        assertThat(temp.resolve("new").resolve(FILE)).hasBinaryContent(tuned);
        assertThat(hub.requests()).isEmpty();
    }

    @Test
    void aVersionWithAnArchiveIsRefusedWithTheReason() throws Exception {
        LocalNode node = node(LIST);
        byte[] manifest = """
            {"schemaVersion":2,"mediaType":"application/vnd.oci.image.manifest.v1+json",
             "config":{"mediaType":"application/vnd.oci.empty.v1+json","digest":"%s","size":%d},
             "layers":[{"mediaType":"application/vnd.oci.image.layer.v1.tar+gzip","digest":"%s","size":%d,
               "annotations":{"org.opencontainers.image.title":"docs","io.deis.oras.content.unpack":"true"}}]}
            """.formatted(Digest.of(CONFIG), CONFIG.length, Digest.of(WEIGHTS), WEIGHTS.length)
                .getBytes(UTF_8);
        publish(node, "blobs", Map.of("manifest", manifest, "config", CONFIG, "layer", WEIGHTS));
        node.ringpull("tag", Digest.of(manifest).toString(), MODEL);

        HttpResponse<byte[]> refused = node.send("GET", INFO);

        assertThat(header(refused, "x-error-code")).isEqualTo("RevisionNotFound");
        assertThat(header(refused, "x-error-message")).contains("docs is packed into an archive");
    }

    @Test
    void signaturePoliciesApply() throws Exception {
        TestSigner signer = new TestSigner();
        LocalNode trainer = node("");
        LocalNode server = node(LIST + "[[policy]]\nmodels = ['hf://acme/*']\nmode = 'enforce'\nkeys = ['"
                + signer.writePublicKey(temp.resolve("key.pub")) + "']");
        Map<String, byte[]> files = new HashMap<>(model(WEIGHTS));
        String unsigned = publish(trainer, MODEL, files);
        files.put("model.sig", signer.bundle(TestSigner.statement(model(WEIGHTS))));
        files.put("added.py", CONFIG);
        String signed = publish(trainer, MODEL, files);

        assertThat(server.send("GET", RESOLVE + "main/" + FILE).body()).isEqualTo(WEIGHTS);
        assertThat(error(server, RESOLVE + "main/added.py")).isEqualTo("404 EntryNotFound");
        assertThat(error(server, RESOLVE + unsigned + "/" + FILE)).startsWith("403");
        assertThat(server.run("verify", "--signature", "hf://" + MODEL).out()).contains("added.py");
        server.ringpull("pull", "hf://" + MODEL, "--to", temp + "/to");
        assertThat(temp.resolve("to/config.json")).exists();
        assertThat(temp.resolve("to/added.py")).doesNotExist();

        LocalNode other = node(
                "[[policy]]\nmodels = ['hf://acme/*']\nmode = 'enforce'\nkeys = ['" + temp.resolve("key.pub") + "']");
        server.ringpull("pull", "--on", other.name(), "hf://" + MODEL);

        files.put(FILE, CONFIG);
        publish(trainer, MODEL, files);
        assertThat(error(server, RESOLVE + "main/config.json")).startsWith("403");
        assertThat(server.run("pull", "hf://" + MODEL).err()).contains("was changed after the model was signed");
        assertThat(error(server, RESOLVE + signed + "/config.json")).isEqualTo("200 ");
        assertThat(hub.requests()).isEmpty();
    }

    @Test
    void aListedNameIsADataSetTooAndTheHubIsNotAskedForIt() throws Exception {
        LocalNode node = node(LIST);
        String commit = publish(node, "acme/data", Map.of("train.jsonl", CONFIG));

        assertThat(json(node, "/api/datasets/acme/data").path("sha").asText()).isEqualTo(commit);
        assertThat(json(node, "/api/datasets/acme/data/tree/main").findValuesAsText("path"))
                .containsExactly("train.jsonl");
        assertThat(node.send("GET", "/datasets/acme/data/resolve/main/train.jsonl")
                        .body())
                .isEqualTo(CONFIG);
        node.ringpull("pull", "hf://datasets/acme/data", "--to", temp + "/to");
        assertThat(temp.resolve("to/train.jsonl")).hasBinaryContent(CONFIG);
        assertThat(header(node.send("GET", "/api/datasets/acme/at-the-hub"), "x-error-message"))
                .contains("[hub] published", "the hub is not asked for this data set");
        assertThat(error(node, "/api/datasets/acme/data/parquet")).startsWith("404");
        String json = "application/json";
        assertThat(List.of(
                        post(node, "/api/repos/create", json, "{\"name\":\"acme/data\",\"type\":\"dataset\"}"),
                        post(node, "/api/datasets/other/data/duplicate", json, "{\"repository\":\"acme/data\"}"),
                        post(node, "/api/datasets/acme/data/commit/main", json, "{}")))
                .allMatch(response -> response.statusCode() == 403);
        assertThat(hub.requests()).isEmpty();
    }

    @Test
    void theMetadataHasWhatTheCardSays() throws Exception {
        LocalNode trainer = node(LIST);
        LocalNode server = node(LIST);
        String card = "---\nlibrary_name: transformers\npipeline_tag: fill-mask\nbase_model: org/base\n---\nOurs.";
        publish(trainer, MODEL, Map.of("README.md", card.getBytes(UTF_8)));

        JsonNode info = json(server, INFO);

        assertThat(info.path("pipeline_tag").asText()).isEqualTo("fill-mask");
        assertThat(info.path("library_name").asText()).isEqualTo("transformers");
        assertThat(info.path("tags").toString()).contains("\"base_model:org/base\"");
        assertThat(info.findValuesAsText("rfilename")).containsExactly("README.md");
        publish(trainer, MODEL, Map.of("README.md", new byte[0]));
        assertThat(json(server, INFO).has("pipeline_tag")).isFalse();
    }

    @Test
    void loadersGetLinksAsFilesAndNeverGitsFolder() throws Exception {
        LocalNode node = node(LIST);
        Path folder = temp.resolve("model");
        for (String name : List.of("step/weights", ".git/config", "step/.cache/huggingface/lock")) {
            SmallFileTree.write(folder, name, name);
        }
        Files.createSymbolicLink(folder.resolve("latest"), Path.of("step"));
        Files.createSymbolicLink(folder.resolve("model.gguf"), Path.of("latest/weights"));
        Files.createSymbolicLink(folder.resolve("alias"), Path.of(".git"));
        Files.createSymbolicLink(folder.resolve("settings"), Path.of(".git/config"));
        node.ringpull("add", folder.toString(), "--name", MODEL, "--all-files");

        node.ringpull("pull", "hf://" + MODEL, "--include", "*.gguf", "--to", temp + "/to");

        assertThat(json(node, INFO).findValuesAsText("rfilename"))
                .containsExactly("latest/weights", "model.gguf", "step/weights");
        assertThat(error(node, RESOLVE + "main/.git/config")).isEqualTo("404 EntryNotFound");
        assertThat(node.send("GET", RESOLVE + "main/model.gguf").body())
                .asString(UTF_8)
                .isEqualTo("step/weights");
        assertThat(temp.resolve("to/model.gguf")).hasContent("step/weights");

        Files.createSymbolicLink(folder.resolve("out"), temp);
        node.ringpull("add", folder.toString(), "--name", MODEL, "--links", "keep");
        assertThat(header(node.send("GET", INFO), "x-error-message")).contains("its link out has no target in it");
    }
}
