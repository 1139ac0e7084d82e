package ringpull.inprocess;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import ringpull.cli.Ran;

/** One node that publishes versions of a name, and pulls them into a folder. */
abstract class FolderFixture extends HubRingFixture {
    static final String POLICY = "ring://policy";

    LocalNode node;
    Path to;

    @BeforeEach
    void startNode() throws IOException, InterruptedException {
        node = grow(1).getFirst();
        to = temp.resolve("served/policy");
    }

    /** A name that ends with a slash is an empty folder. */
    Path write(Path folder, Map<String, String> files) throws IOException {
        for (Map.Entry<String, String> file : files.entrySet()) {
            Path path = folder.resolve(file.getKey());
            if (file.getKey().endsWith("/")) {
                Files.createDirectories(path);
            } else {
                Files.createDirectories(path.resolveSibling(""));
                Files.writeString(path, file.getValue());
            }
        }
        return folder;
    }

    /** Returns the version, which is the same for the same files. */
    String publish(Map<String, String> files) throws IOException {
        Path folder = write(Files.createTempDirectory(temp, "step"), files);
        for (String name : files.keySet()) {
            Files.setLastModifiedTime(folder.resolve(name), SmallFileTree.TIME);
        }
        return add(folder, "--name", POLICY);
    }

    String add(Path folder, String... options) {
        return node.ringpull(arguments(List.of("add", folder.toString(), "--json"), options))
                .json()
                .path("root")
                .asText();
    }

    /** Must succeed. */
    Ran pull(String... more) {
        return node.ringpull(arguments(List.of("pull", "--to", to.toString()), more));
    }

    Ran tryPull(String... more) {
        return node.run(arguments(List.of("pull", "--to", to.toString()), more));
    }

    List<Ran> pullAsRanks(String... more) throws InterruptedException {
        List<Future<Ran>> ranks = IntStream.range(0, 4)
                .mapToObj(_ -> ring.inBackground(() -> pull(more)))
                .toList();
        return LocalRing.outcomesOf(ranks);
    }

    private static String[] arguments(List<String> first, String... more) {
        return Stream.concat(first.stream(), Stream.of(more)).toArray(String[]::new);
    }

    static Map<String, String> content(Path folder) throws IOException {
        Path real = folder.toRealPath();
        Map<String, String> files = new TreeMap<>();
        try (Stream<Path> all = Files.walk(real)) {
            for (Path file : all.filter(Files::isRegularFile).toList()) {
                files.put(real.relativize(file).toString(), Files.readString(file));
            }
        }
        return files;
    }

    static Object inode(Path file) throws IOException {
        return Files.getAttribute(file, "unix:ino");
    }
}
