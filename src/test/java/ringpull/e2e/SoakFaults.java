package ringpull.e2e;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import ringpull.cli.Ran;
import ringpull.core.blob.Chunk;
import ringpull.core.config.Config;
import ringpull.e2e.ScriptedMember.Script;
import ringpull.e2e.SoakRegistry.Health;
import ringpull.inprocess.KnownBlob;

/** Makes what a round wants to go wrong, and makes it right again. */
final class SoakFaults {
    private static final int ADDRESSES = 200;
    private static final int FAILURES_MAX = 25;
    private static final long PIN_BYTES_MAX = 16 << 20;

    private final Path directory;
    private final SoakNodes nodes;
    private final SoakRegistry registry;

    /** For each command, how often it has failed in a row. */
    private final Map<String, Integer> failures = new ConcurrentHashMap<>();

    private int members;

    SoakFaults(Path directory, SoakNodes nodes, SoakRegistry registry) throws IOException {
        this.directory = Files.createDirectories(directory);
        this.nodes = nodes;
        this.registry = registry;
    }

    /** Makes it right again. */
    interface End {
        void run() throws IOException, InterruptedException;
    }

    End begin(SoakRound.Trouble trouble) throws IOException, InterruptedException {
        int node = trouble.node();
        List<KnownBlob> layers = registry.images().get(trouble.image()).layers();
        KnownBlob layer = layers.get(trouble.layer() % layers.size());
        String image = Soak.REGISTRY + "/" + SoakRegistry.REPOSITORY + "@"
                + registry.images().get(trouble.image()).manifest().digest();
        return switch (trouble.fault()) {
            case KILL -> {
                nodes.get(node).kill();
                yield () -> nodes.restart(node);
            }
            case STOP -> {
                nodes.signal(node, "TERM");
                yield () -> nodes.restart(node);
            }
            case PAUSE -> {
                nodes.signal(node, "STOP");
                yield () -> nodes.signal(node, "CONT");
            }
            case FULL_DISK -> {
                Path filler = nodes.fillDisk();
                yield () -> Files.delete(filler);
            }
            case FLIPPED_BYTE, SHORT_FILE, LOST_FILE -> {
                spoil(trouble.fault(), nodes.storedFile(node, layer.digest()));
                yield () -> {}; // the daemon's own task
            }
            case REMOVE -> {
                command(node, "rm", "--everywhere", image);
                yield () -> {};
            }
            case PIN -> {
                // Without TLS, a store that is full of pins rightly refuses other blobs.
                if (layers.stream().mapToLong(KnownBlob::sizeBytes).sum() <= PIN_BYTES_MAX) {
                    command(node, "pin", image);
                }
                yield () -> command(node, "unpin", image);
            }
            case DRAIN -> {
                command(node, "drain", "--timeout", "10s");
                yield () -> command(node, "resume");
            }
            case RELOAD -> {
                nodes.reload(node, """
                    [[registry]]
                    name = "another.test"
                    [limits]
                    upload = "32 MiB"
                    download = "32 MiB"
                    origin = "32 MiB"
                    """);
                yield () -> nodes.reload(node, "");
            }
            case PAUSE_COMMAND -> {
                command(node, "pause");
                yield () -> command(node, "resume");
            }
            case REGISTRY_DOWN -> ill(Health.DOWN);
            case REGISTRY_BUSY -> ill(Health.BUSY);
            case REGISTRY_CUTS -> ill(Health.CUT);
            case REGISTRY_SLOW -> ill(Health.SLOW);
            case FORGED_BYTES, FORGED_LADDER, FORGED_SIZE, SILENT_MEMBER -> member(trouble.fault(), layer);
        };
    }

    /** A command may be refused, miss a node or find nothing, but not every time, and never with an internal error. */
    private void command(int node, String... arguments) throws IOException {
        Ran ran = Ran.against(nodes.get(node).socket(), arguments);
        boolean mayFail = !Set.of("pause", "resume").contains(arguments[0]);
        int failed = failures.merge(arguments[0], 1, (before, _) -> before + 1);
        if (ran.exitCode() == 0) {
            failures.remove(arguments[0]);
        }
        boolean isExcused = mayFail && failed < FAILURES_MAX && Set.of(1, 5).contains(ran.exitCode());
        if ((ran.exitCode() != 0 && !isExcused) || ran.err().contains("internal error")) {
            throw new IOException("n" + node + ": ringpull " + String.join(" ", arguments) + ": " + ran);
        }
    }

    private End ill(Health health) {
        registry.becomes(health);
        return () -> registry.becomes(Health.WELL);
    }

    private static void spoil(SoakRound.Fault fault, Path file) throws IOException {
        if (!Files.exists(file)) {
            return; // it does not hold it
        }
        try (RandomAccessFile open = new RandomAccessFile(file.toFile(), "rw")) {
            switch (fault) {
                case FLIPPED_BYTE -> {
                    long middle = open.length() / 2;
                    open.seek(middle);
                    int value = open.read();
                    open.seek(middle);
                    open.write(value ^ 1);
                }
                case SHORT_FILE -> open.setLength(open.length() / 2);
                default -> Files.deleteIfExists(file);
            }
        } catch (NoSuchFileException e) {
            // deleted by the daemon meanwhile
        }
    }

    /** One more member joins, with a certificate of the ring, and says that it holds the layer. */
    private End member(SoakRound.Fault fault, KnownBlob layer) throws IOException {
        members++;
        String name = "liar" + members;
        Path folder = Files.createDirectories(directory.resolve(name));
        Path right = Files.write(folder.resolve("right"), layer.bytes());
        byte[] bytes = layer.bytes().clone();
        for (int at = bytes.length - 1; at >= 0; at -= Chunk.SIZE_BYTES) {
            bytes[at] ^= 1;
        }
        Path wrong = Files.write(folder.resolve("wrong"), bytes);
        CountDownLatch end = new CountDownLatch(1);
        Script script = switch (fault) {
            case FORGED_BYTES -> Script.of(layer.digest(), wrong, right);
            case FORGED_LADDER -> Script.of(layer.digest(), wrong, wrong);
            case FORGED_SIZE -> {
                int size = (int) (bytes.length * (members % 4 / 2.0)); // nothing, half, right, and half too much
                Path other = Files.write(folder.resolve("other"), Arrays.copyOf(bytes, size));
                yield Script.of(layer.digest(), other, other);
            }
            default -> Script.honest(layer.digest(), right).gated(range -> end.await());
        };
        Config.Tls files = nodes.certificates().member(SoakNodes.RING, name, Instant.now());
        String address = "127.0.0." + (2 + members % ADDRESSES);
        ScriptedMember member = ScriptedMember.join(
                name, address, files, SoakNodes.RING, nodes.get(0).control(), script);
        return () -> {
            end.countDown();
            member.close();
            for (Path file : List.of(folder.resolve("other"), wrong, right)) {
                Files.deleteIfExists(file);
            }
        };
    }
}
