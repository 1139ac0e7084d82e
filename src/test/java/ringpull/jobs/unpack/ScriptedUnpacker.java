package ringpull.jobs.unpack;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.host.os.UnixServer;
import ringpull.host.os.UnixSocket;

/** An unpacker whose answers come from a test, and the daemon's side of it. No layer can be downloaded. */
final class ScriptedUnpacker implements AutoCloseable {
    static final String ACCEPTED = "ok 0 0";

    final Unpacking unpacking;

    private final Journal journal = new Journal(InstantSource.system());
    private final UnixServer server;

    /** @param answers returns the answer to a request, or empty to send none */
    @SuppressWarnings("NullAway") // only downloads use the store and the registries
    ScriptedUnpacker(Path directory, Timeouts timeouts, Function<String, Optional<String>> answers) throws IOException {
        Path socket = directory.resolve("u.sock");
        server = new UnixServer(
                UnixSocket.listen(socket, 16),
                "unpacker",
                64,
                _ -> true,
                connection -> serve(connection, answers),
                Duration.ofMinutes(1));
        unpacking = new Unpacking(
                new Unpacking.Services(socket, 0, null, null, null, null, Optional.empty(), timeouts),
                journal,
                new Meters(new SimpleMeterRegistry()));
    }

    private static void serve(UnixSocket connection, Function<String, Optional<String>> answers) throws IOException {
        while (true) {
            try (UnixSocket.Message request = connection.receive()) {
                Optional<String> answer = answers.apply(request.text());
                if (answer.isPresent()) {
                    connection.send(answer.get(), Optional.empty());
                }
            }
        }
    }

    /** The events that {@code ringpull trace} would show. */
    String trace(Digest layer) {
        return journal.of(layer).stream().map(Journal.Entry::detail).collect(Collectors.joining("\n"));
    }

    @Override
    public void close() {
        server.close();
    }
}
