package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.BesideOthers;
import ringpull.EndToEnd;
import ringpull.demo.CountingRegistry;
import ringpull.demo.SampleImage;
import ringpull.inprocess.KnownBlob;
import ringpull.origin.hub.ModelHub;

/**
 * The {@code sh} blocks of the quick start succeed in one shell, and print what its {@code text} blocks show. The test's own servers stand in for
 * Docker Hub and the model hub.
 */
@BesideOthers
@EndToEnd
class QuickStartTest {
    private static final Path ROOT = Path.of(System.getProperty("ringpull.root", "."));

    private static final String MODEL = "sentence-transformers/all-MiniLM-L6-v2";

    /** What differs between runs: digests and ids, the version, times, sizes, the health, and how the file system copies. */
    private static final Pattern VARYING = Pattern.compile(String.join(
            "|",
            "^[\\d-]{10} [\\d:.]{12}",
            "\\b[0-9a-f]{8,64}\\b",
            "\\d+\\.\\d+\\.\\d+\\S*(?= +-$)",
            "[\\d.]+ (s|min|B|[KMG]iB)\\b",
            "(?<=alive) +\\d",
            "linux/\\w+",
            "is (copied|shared)"));

    @AutoClose
    private final CountingRegistry registry = CountingRegistry.start();

    @AutoClose
    private final ModelHub hub = new ModelHub();

    @TempDir
    Path directory;

    QuickStartTest() throws IOException {}

    @Test
    void commandsPrintWhatThePageShows() throws IOException, InterruptedException {
        List<SampleImage.Layer> layers = List.of(new SampleImage.Layer(8 << 20, SampleImage.Compression.GZIP));
        registry.add("library/debian", "13", SampleImage.write(directory.resolve("image"), "13", 1, layers));
        hub.with("model.safetensors", KnownBlob.random(1, 16 << 20).bytes());
        String page = Files.readString(ROOT.resolve("docs/guide/quickstart.md"))
                .replace(MODEL, ModelHub.MODEL)
                .replace("from huggingface.co", "from " + hub.url())
                .replace("\nEND\n", """

                    hub = { endpoints = ["%s"] }
                    registry = [{ name = "docker.io", endpoints = ["%s"] }]
                    END
                    """.formatted(hub.url(), registry.endpoint()));
        assertThat(page).as("no daemon may reach the real servers").contains(hub.url() + "\"]");
        Path output = directory.resolve("output");
        // After a failed command, the trap stops the daemons.
        String script = "trap 'kill $(jobs -p) 2> /dev/null || true; wait' EXIT\n" + blocks(page, "sh");
        ProcessBuilder builder = new ProcessBuilder("bash", "-e", "-o", "pipefail", "-c", script)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile());
        builder.environment().remove("JAVA_TOOL_OPTIONS");
        builder.environment().put("RINGPULL_JAVA", System.getProperty("java.home"));
        builder.environment().put("RINGPULL_JAVA_OPTS", "-XX:AOTCache=" + System.getProperty("ringpull.daemon.cache"));
        builder.environment().put("PATH", install() + ":" + System.getenv("PATH"));
        builder.environment().put("TMPDIR", directory.toString());
        builder.environment().put("HOME", directory.toString());

        Process shell = builder.start();
        try {
            assertThat(shell.waitFor(3, TimeUnit.MINUTES))
                    .as(Files.readString(output))
                    .isTrue();
        } finally {
            shell.descendants().forEach(ProcessHandle::destroyForcibly);
            shell.destroyForcibly();
        }

        String printed = Files.readString(output);
        assertThat(shell.exitValue()).as(printed).isZero();
        assertThat(printed).contains("8.0 MiB from other nodes", "16.0 MiB from other nodes, 0 B from the hub");
        assertThat(shape(printed)).as(printed).containsExactlyInAnyOrderElementsOf(shape(blocks(page, "text")));
    }

    /** Returns a folder with the launcher beside the built files, as in a package. In the clone, the launcher might start Maven. */
    private Path install() throws IOException {
        Path folder = Files.createDirectory(directory.resolve("bin"));
        Files.copy(ROOT.resolve("ringpull"), folder.resolve("ringpull"), StandardCopyOption.COPY_ATTRIBUTES);
        Path jar = Path.of(System.getProperty("ringpull.daemon.jar"));
        for (String name : List.of("ringpull.jar", "lib", "native")) {
            Files.createSymbolicLink(folder.resolve(name), jar.resolveSibling(name));
        }
        return folder;
    }

    private static String blocks(String page, String language) {
        return Pattern.compile("^```" + language + "\n(.*?)^```", Pattern.MULTILINE | Pattern.DOTALL)
                .matcher(page)
                .results()
                .map(block -> block.group(1))
                .collect(Collectors.joining());
    }

    private static List<String> shape(String output) {
        return output.lines()
                .map(line -> VARYING.matcher(line).replaceAll("#").replaceAll(" +", " "))
                .toList();
    }
}
