package ringpull.host.extract;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.zip.GZIPOutputStream;
import ringpull.core.blob.Digest;
import ringpull.host.os.Descriptor;
import ringpull.host.os.NativeLibraries;
import ringpull.host.os.UnixSocket;

/** Records the extractor's AOT cache for {@code ringpull train}. It needs no privileges. */
final class ExtractorCache {
    private static final String LAYER = "layer.gz";

    private ExtractorCache() {}

    /** The arguments are those of {@link #record}. */
    public static void main(String[] arguments) throws IOException, InterruptedException {
        record(Path.of(arguments[0]), Path.of(arguments[1]));
    }

    /** @param tar a small archive that the caller has made. It is extracted into a new folder beside the cache, without the sandbox */
    static void record(Path tar, Path cache) throws IOException, InterruptedException {
        Path staging = cache.resolveSibling("rehearsal");
        Files.createDirectories(staging.resolve(Extractor.ROOT));
        byte[] archive = Files.readAllBytes(tar);
        try (OutputStream layer = new GZIPOutputStream(Files.newOutputStream(staging.resolve(LAYER)))) {
            layer.write(archive);
        }
        String diffId = Digest.of(archive).toString();
        List<String> options = List.of(
                "-XX:AOTCacheOutput=" + cache.toAbsolutePath(),
                "-cp",
                Extractor.jar().toString());
        Extractor.command(staging, options, Recorded.class, diffId)
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .start()
                .waitFor();
    }

    /** The process whose classes are recorded. It sends itself one job. */
    static final class Recorded {
        public static void main(String[] arguments) throws IOException {
            NativeLibraries.unpackTo(Path.of("..").toRealPath());
            try (UnixSocket listener = UnixSocket.listen(ExtractorProcess.SOCKET_FROM_ROOT, 1);
                    UnixSocket jobs = ExtractorProcess.connect();
                    UnixSocket sender = listener.accept();
                    Descriptor layer = Descriptor.open(Path.of("..", LAYER))) {
                sender.send("1 " + arguments[0] + " true true", Optional.of(layer));
                new ExtractorProcess(0).run(jobs.receive());
            }
            System.exit(0);
        }
    }
}
