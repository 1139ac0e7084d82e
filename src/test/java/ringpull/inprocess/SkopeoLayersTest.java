package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.LongRun;
import ringpull.core.blob.Digest;
import ringpull.e2e.NeedsPrograms;

/** Rebuilds layers that the skopeo on the PATH has written. podman and buildah use the same code. */
@NeedsPrograms("skopeo")
class SkopeoLayersTest extends ChunkedFixture {
    private static final int FILES = 300;

    private final Random random = new Random(1);

    /** Compressible text with a hole. Every 30th file is large. */
    private void write(Path tree, int number) throws IOException {
        byte[] bytes = new byte[number % 30 == 0 ? 900_000 : random.nextInt(4000)];
        for (int i = 0; i < bytes.length; i++) {
            bytes[i] = i % 400_000 < 2000 && number % 2 == 0 ? 0 : (byte) ('0' + random.nextInt(40));
        }
        Files.write(Files.createDirectories(tree.resolve("d" + number / 20)).resolve("f" + number), bytes);
    }

    private KnownBlob publish(String tag, Path tree) throws IOException, InterruptedException {
        Path tar = temp.resolve(tag + ".tar");
        Path image = temp.resolve(tag);
        run("tar", "--sort=name", "-cf", tar.toString(), "-C", tree.toString(), ".");
        run(
                "skopeo",
                "--insecure-policy",
                "copy",
                "--dest-compress",
                "--dest-compress-format",
                "zstd:chunked",
                "tarball:" + tar,
                "dir:" + image);
        byte[] manifest = Files.readAllBytes(image.resolve("manifest.json"));
        ring.registry().tag(tag, manifest);
        JsonNode json = new ObjectMapper().readTree(manifest);
        add(image, json.path("config"));
        return add(image, json.path("layers").path(0));
    }

    private KnownBlob add(Path image, JsonNode descriptor) throws IOException {
        Path file =
                image.resolve(Digest.parse(descriptor.path("digest").asText()).hex());
        return ring.registry().add(KnownBlob.blob(Files.readAllBytes(file)));
    }

    private void run(String... command) throws IOException, InterruptedException {
        Path log = temp.resolve("output");
        ProcessBuilder program =
                new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(log.toFile());
        program.environment().put("HOME", temp.toString());
        assertThat(program.start().waitFor()).as(Files.readString(log)).isZero();
    }

    @Test
    @LongRun
    void aChangedFileAndThenNewTimesCostLittle() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        Path tree = temp.resolve("tree");
        for (int number = 0; number < FILES; number++) {
            write(tree, number);
        }
        pullBase(node, publish("v1", tree));

        write(tree, 60);
        KnownBlob changed = publish("v2", tree);
        pullThroughMirror(node, "v2", changed);
        long first = reused(node);
        assertThat((double) first / changed.sizeBytes())
                .as(ring.traces(changed))
                .isGreaterThan(0.88);

        try (Stream<Path> files = Files.walk(tree)) {
            for (Path file : files.toList()) {
                Files.setLastModifiedTime(file, FileTime.from(Instant.parse("2020-01-01T00:00:00Z")));
            }
        }
        KnownBlob touched = publish("v3", tree);
        pullThroughMirror(node, "v3", touched);
        assertThat((double) (reused(node) - first) / touched.sizeBytes())
                .as(ring.traces(touched))
                .isGreaterThan(0.8);
    }
}
