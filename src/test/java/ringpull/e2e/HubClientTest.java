package ringpull.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.LongRun;
import ringpull.demo.NodeProcess;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;

/** The hub's own Python libraries, unchanged, with a daemon as their endpoint. */
@NeedsPrograms({"docker-registry", "datasets-cli"})
@BesideOthers
class HubClientTest extends ClusterFixture {
    private static final byte[] WEIGHTS = OriginContract.random(3 * Cluster.MIB + 17);
    private static final byte[] CONFIG = "{\"hidden_size\": 8}".getBytes(UTF_8);

    private ModelHub hub;
    private List<NodeProcess> nodes = List.of();

    @BeforeEach
    void startHub() throws IOException {
        hub = new ModelHub();
        cluster.atEnd(hub::close);
    }

    private void ring(int size) throws IOException, InterruptedException {
        ring(size, "");
    }

    private void ring(int size, String tables) throws IOException, InterruptedException {
        String more = tables + "[hub]\nendpoints = [\"" + hub.url() + "\"]";
        nodes = cluster.ring(size, name -> cluster.config(name).more(more));
    }

    /** Runs a program with an empty cache; returns the last line that it printed. */
    private String python(int node, String program, String... variables) throws IOException, InterruptedException {
        String names = "MODEL, OLD = '%s', '%s'\n".formatted(ModelHub.MODEL, ModelHub.OLD_NAME);
        return Python.result(Python.run(
                Files.createTempDirectory(temp, "home"),
                nodes.get(node).mirror().resolve("/hf"),
                names + program,
                variables));
    }

    private Path snapshot(int node, String arguments) throws IOException, InterruptedException {
        return Path.of(python(node, "print(snapshot_download(" + arguments + "))"));
    }

    private void assertWhole(Path folder) {
        hub.files().forEach((name, bytes) -> assertThat(folder.resolve(name)).hasBinaryContent(bytes));
    }

    @Test
    @LongRun
    void twoHundredShardsLeaveTheHubOnceAndLoadWithoutIt() throws Exception {
        long bytes = 0;
        for (int i = 0; i < 200; i++) {
            hub.with("weights/model-" + i + ".safetensors", Arrays.copyOf(WEIGHTS, 100_000 + i));
            bytes += 100_000 + i;
        }
        hub.with("config.json", CONFIG).with("a folder/größe+1.txt", new byte[0]);
        ring(2);

        assertWhole(snapshot(0, "MODEL"));
        assertWhole(snapshot(1, "MODEL"));

        assertThat(hub.storageBytes()).isEqualTo(bytes);
        assertThat(hub.count("GET /" + ModelHub.MODEL + "/resolve/" + ModelHub.COMMIT + "/config.json"))
                .isOne();
        hub.stop();
        assertWhole(snapshot(1, "MODEL"));
    }

    @Test
    void aGatedModelLoadsWithAndWithoutXet() throws Exception {
        hub.with("model.safetensors", OriginContract.random(40 * Cluster.MIB))
                .with("config.json", CONFIG)
                .gate();
        ring(1, Cluster.ONE_STREAM);
        String load = "print(snapshot_download(MODEL, token='hf_good'))";
        Map<String, String> xorbs = Map.of("status", "206", "reason", "ok");

        assertWhole(Path.of(python(0, load)));
        assertWhole(Path.of(python(0, load, "HF_HUB_DISABLE_XET=1")));

        assertThat(nodes.getFirst().metric("ringpull_mirror_answers_total", xorbs))
                .isEqualTo(3);
        assertThat(hub.storageBytes()).isEqualTo(40 * Cluster.MIB);
    }

    @Test
    @NeedsPrograms({"docker-registry", Python.PROGRAM, "transformers"})
    void transformersLoadsAModelAlsoWhileTheHubIsDown() throws Exception {
        hub.with("config.json", "{\"model_type\": \"bert\", \"hidden_size\": 8}".getBytes(UTF_8))
                .with("tokenizer_config.json", "{\"tokenizer_class\": \"BertTokenizer\"}".getBytes(UTF_8))
                .with("vocab.txt", "[PAD]\n[UNK]\n[CLS]\n[SEP]\n[MASK]\nring\npull\n".getBytes(UTF_8))
                .with("model.safetensors", WEIGHTS);
        ring(1);
        String load = """
            import os, transformers
            print(transformers.AutoConfig.from_pretrained(MODEL).hidden_size,
                  transformers.AutoTokenizer.from_pretrained(MODEL)('ring pull')['input_ids'],
                  os.path.getsize(transformers.utils.cached_file(MODEL, 'model.safetensors')))
            """;

        assertThat(python(0, load)).isEqualTo("8 [2, 5, 6, 3] " + WEIGHTS.length);
        hub.stop();
        assertThat(python(0, load)).isEqualTo("8 [2, 5, 6, 3] " + WEIGHTS.length);
    }

    @Test
    void aDatasetCostsTheHubNothingMoreOnASecondNode() throws Exception {
        hub.with("README.md", "# Numbers\n".getBytes(UTF_8))
                .with("data/train.csv", ("n\n" + "7\n".repeat(60_000)).getBytes(UTF_8));
        ring(2);
        String load = """
            import datasets
            datasets.config.USE_PARQUET_EXPORT = False  # asks another server than the hub
            [info] = get_paths_info(MODEL, ['data/train.csv'], repo_type='dataset', revision=dataset_info(MODEL).sha)
            print(info.size, sum(datasets.load_dataset(MODEL)['train'][:]['n']))
            """;

        assertThat(python(0, load)).isEqualTo("120002 420000");
        hub.requests().clear();
        assertThat(python(1, load)).isEqualTo("120002 420000");

        assertThat(hub.requests()).noneMatch(request -> request.contains(ModelHub.COMMIT));
    }

    @Test
    @LongRun
    void loadsGoOnThroughPausesFaultsAndChanges() throws Exception {
        hub.with("model.safetensors", WEIGHTS).with("config.json", CONFIG);
        ring(1);

        hub.refuse(429, 1, 6); // longer than the daemon waits by itself
        hub.cutNext();
        assertThat(Path.of(python(0, "print(hf_hub_download(OLD, 'model.safetensors'))")))
                .hasBinaryContent(WEIGHTS);

        hub.commit("f".repeat(40), "config.json", "{}".getBytes(UTF_8));
        hub.refuse(503, 2, 0);
        Path moved = snapshot(0, "MODEL");
        assertThat(moved).hasFileName("f".repeat(40));
        assertWhole(moved);
    }

    @Test
    void theTokenDecidesWhoReadsAndWhoWrites() throws Exception {
        hub.with("model.safetensors", WEIGHTS).gate();
        ring(1);

        assertWhole(snapshot(0, "MODEL, token='hf_good'"));
        assertThat(python(0, """
            from huggingface_hub.errors import GatedRepoError
            def tried(call, **arguments):
                try:
                    return bool(call(**arguments))
                except GatedRepoError:
                    return False
            print(whoami('hf_good')['name'],
                  tried(hf_hub_download, repo_id=MODEL, filename='model.safetensors', token='hf_wrong'),
                  *(tried(upload_file, repo_id=OLD, path_in_repo=token, path_or_fileobj=b'notes' * 1000000, token=token)
                    for token in ('hf_good', 'hf_wrong')))
            """)).isEqualTo("team False True False");

        assertThat(hub.files()).containsOnlyKeys("model.safetensors", "hf_good");
        assertThat(hub.files().get("hf_good"))
                .isEqualTo("notes".repeat(1_000_000).getBytes(UTF_8));
    }

    @Test
    void aLimitThatTwoNodesAndTwoFilesMeetPausesAll() throws Exception {
        ring(2);
        hub.refuse(429, Integer.MAX_VALUE, 200);

        for (int node = 0; node < 2; node++) {
            String waits = python(node, """
                print(min(int(get_session().head(hf_hub_url(MODEL, 'a.json')).headers['Retry-After']) for _ in range(3)))
                """);
            assertThat(Integer.parseInt(waits)).isBetween(100, 200);
        }
        assertThat(python(0, "print({get_session().get(hf_hub_url(MODEL, str(n))).status_code for n in range(20)})"))
                .isEqualTo("{429}");

        assertThat(hub.requests())
                .filteredOn(request -> request.contains(ModelHub.MODEL))
                .hasSizeBetween(2, 4);
    }
}
