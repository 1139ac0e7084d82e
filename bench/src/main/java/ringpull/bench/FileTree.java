package ringpull.bench;

import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;

/** A copy of the regular files of a real tree, in the run's directory. */
record FileTree(Path top, long files, long bytes) {
    /**
     * Copies the folder of {@code --tree}, or else the class files of this JDK.
     *
     * @param copies how often the tree is repeated. The repetitions have a line added to each file, so that they share no content
     */
    static FileTree write(Run run, long copies) throws IOException {
        Path source = run.has("--tree")
                ? Path.of(run.text("--tree", "")).toRealPath()
                : Path.of(URI.create("jrt:/java.base")).resolveSibling(".").normalize();
        List<Path> files;
        try (Stream<Path> all = Files.walk(source)) {
            files = all.filter(file -> Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS))
                    .distinct()
                    .toList();
        }
        if (files.isEmpty() || !Files.isDirectory(source)) {
            throw new IOException("--tree takes a folder with files");
        }
        Path top = run.file("tree-" + copies);
        long bytes = 0;
        for (int copy = 0; copy < copies; copy++) {
            Path folder = copies == 1 ? top : top.resolve("copy-" + copy);
            for (Path file : files) {
                Path target = folder.resolve(source.relativize(file).toString());
                Files.createDirectories(target.resolveSibling("."));
                Files.copy(file, target, StandardCopyOption.COPY_ATTRIBUTES);
                if (copy > 0) {
                    Files.writeString(target, "\ncopy " + copy + "\n", StandardOpenOption.APPEND);
                }
                bytes += Files.size(target);
            }
        }
        return new FileTree(top, copies * files.size(), bytes);
    }

    String name() {
        return String.valueOf(top.getFileName());
    }

    /** Fails unless the folder has the same files with the same bytes. */
    void checkCopy(Run run, Path copy) throws IOException, InterruptedException {
        run.seconds("diff", "-rq", "-x", ".ringpull-*", top.toString(), copy.toString());
    }

    /** Serves the tree as one tar in an artifact, as {@code oras push} makes it of a folder. Returns the artifact's name. */
    String serveAsArtifact(Run run, CountedOrigin origin) throws IOException, InterruptedException {
        Path repository = origin.www().resolve("v2/bench/tree");
        Path blobs = Files.createDirectories(repository.resolve("blobs"));
        Files.writeString(origin.www().resolve("v2/index.html"), "{}");

        Path tar = blobs.resolve("new");
        run.seconds("tar", "-cf", tar.toString(), "-C", run.directory().toString(), name());
        String layer =
                "sha256:" + run.measured(List.of("sha256sum", tar.toString())).split(" ", 2)[0];
        long layerBytes = Files.size(Files.move(tar, blobs.resolve(layer)));

        byte[] config = "{}".getBytes(StandardCharsets.UTF_8);
        Files.write(blobs.resolve(Digest.of(config).toString()), config);
        byte[] manifest = Bench.format("""
            {"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
             "config": {"mediaType": "application/vnd.oci.empty.v1+json", "digest": "%s", "size": %d},
             "layers": [{"mediaType": "application/vnd.oci.image.layer.v1.tar", "digest": "%s", "size": %d,
               "annotations": {"org.opencontainers.image.title": "%s", "io.deis.oras.content.unpack": "true"}}]}
            """, Digest.of(config), config.length, layer, layerBytes, name())
                .getBytes(StandardCharsets.UTF_8);
        Digest root = Digest.of(manifest);
        Files.write(Files.createDirectories(repository.resolve("manifests")).resolve(root.toString()), manifest);
        return BenchNode.REGISTRY + "/bench/tree@" + root;
    }
}
