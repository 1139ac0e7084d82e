package ringpull.origin.hub;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;
import ringpull.core.limits.MemoryBudget;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.RequestKind;
import ringpull.origin.StreamThreads;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.Failover;
import ringpull.origin.http.HttpContent;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.hub.HubAnswer.HubFile;

/**
 * Downloads the files whose SHA-256 the hub does not state, to compute it. A download continues after the request that started
 * it has ended, however slow it is, and its bytes go into the store. Thread-safe.
 */
final class GitFiles implements AutoCloseable {
    /** A file up to this size is also included in its answer, which the home sends to every member that asks. */
    private static final int INLINE_BYTES_MAX = 512 << 10;

    private static final int DOWNLOADS_MAX = 32;

    private final HubOrigin.Keeper keeper;
    private static final int PAUSED_MAX = 256;
    private static final Duration HEAD_LASTS = Duration.ofMinutes(2);

    /** The files whose download is paused. Their next probe is that download, because a successful HEAD would end the pause. */
    private final Map<HubPath, FileHead> paused;

    private final HttpEnvironment httpEnvironment;
    private final Timeouts timeouts;
    private final BiConsumer<HubPath, HubAnswer> finished;
    private final Map<Version, CompletableFuture<HubAnswer>> running = new ConcurrentHashMap<>();
    private final Semaphore slots = new Semaphore(DOWNLOADS_MAX);
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();

    private record Version(HubPath path, Optional<String> etag) {}

    /** @param finished receives the answer for each file that was downloaded */
    GitFiles(HubOrigin.Keeper keeper, BiConsumer<HubPath, HubAnswer> finished, HttpEnvironment httpEnvironment) {
        this.httpEnvironment = httpEnvironment;
        this.timeouts = httpEnvironment.timeouts();
        this.keeper = keeper;
        this.finished = finished;
        this.paused = Caches.map(PAUSED_MAX, HEAD_LASTS, httpEnvironment.clock());
    }

    /** Starts or joins the download of a public file. Returns {@link HubAnswer#HASHING} if it takes long. */
    HubAnswer hash(HubPath path, FileHead head) throws OriginException, InterruptedException {
        Version version = new Version(path, head.answer().header("etag"));
        CompletableFuture<HubAnswer> mine = new CompletableFuture<>();
        CompletableFuture<HubAnswer> other = running.putIfAbsent(version, mine);
        if (other == null) {
            threads.execute(() -> run(version, head, mine));
        }
        return await(other == null ? mine : other);
    }

    /** Joins the download of a file at a commit, if one is running, or repeats one that is paused. */
    Optional<HubAnswer> join(HubPath path) throws OriginException, InterruptedException {
        Optional<CompletableFuture<HubAnswer>> download = running.entrySet().stream()
                .filter(entry -> entry.getKey().path.equals(path))
                .map(Map.Entry::getValue)
                .findAny();
        if (download.isPresent()) {
            return Optional.of(await(download.get()));
        }
        FileHead head = paused.get(path);
        return head == null ? Optional.empty() : Optional.of(hash(path, head));
    }

    private void run(Version version, FileHead head, CompletableFuture<HubAnswer> result) {
        try {
            HubAnswer answer = HubAnswer.HASHING;
            if (slots.tryAcquire(timeouts.nanos(Wait.HUB_BODY), TimeUnit.NANOSECONDS)) {
                try {
                    answer = new Failover<>(List.of(head.endpoint()), httpEnvironment)
                            .ask(
                                    RequestKind.ofHub(version.path.text()),
                                    _ -> download(version.path, head, Map.of(), keeper));
                    finished.accept(version.path, answer);
                } finally {
                    slots.release();
                }
            }
            paused.remove(version.path);
            running.remove(version);
            result.complete(answer);
        } catch (OriginException | InterruptedException | RuntimeException e) {
            if (e instanceof OriginException failure && failure.status() != 0) {
                paused.putIfAbsent(version.path, head);
            } else {
                paused.remove(version.path);
            }
            running.remove(version);
            result.completeExceptionally(e);
        }
    }

    private HubAnswer await(CompletableFuture<HubAnswer> download) throws OriginException, InterruptedException {
        return Tasks.within(timeouts.of(Wait.HUB_BODY), download, OriginException::ofTask)
                .orElse(HubAnswer.HASHING);
    }

    /**
     * Downloads and hashes a file on this thread.
     *
     * @param own the headers of the request
     */
    static HubAnswer download(HubPath path, FileHead head, Map<String, String> own, HubOrigin.Keeper keeper)
            throws OriginException, InterruptedException {
        AtomicReference<Optional<String>> type = new AtomicReference<>(Optional.empty());
        HttpContent.Get get = (method, headers, purpose) -> {
            Map<String, String> all = new HashMap<>(own);
            all.putAll(headers);
            EndpointAnswer reached = head.url().isPresent()
                    ? head.endpoint().follow(head.url().get(), method, path.text(), all, purpose)
                    : head.endpoint().send(method, path.text(), all, purpose);
            type.set(reached.answer().header("content-type"));
            return reached;
        };
        try (OriginStream stream = HttpContent.openUncompressed(get, head.sizeBytes())) {
            FileHead typed =
                    Objects.requireNonNull(type.get()).map(head::withType).orElse(head);
            long wantedBytes = stream.sizeBytes() <= FileHead.GIT_BYTES_MAX ? stream.sizeBytes() : 0;
            Optional<MemoryBudget.Reservation> memory = HubQueries.MEMORY.tryReserve(wantedBytes);
            try {
                // Without memory, the file is downloaded again when a client wants it.
                byte[] content = new byte[memory.isPresent() ? (int) wantedBytes : 0];
                return stream.sizeBytes() <= FileHead.GIT_BYTES_MAX
                        ? read(path, typed, stream, content, keeper)
                        : StreamThreads.call(stream, () -> read(path, typed, stream, content, keeper));
            } finally {
                memory.ifPresent(MemoryBudget.Reservation::close);
            }
        } catch (OriginException.Malformed e) {
            return HubAnswer.unverified(String.valueOf(e.getMessage()));
        } catch (IOException e) {
            throw new OriginException.Unreachable(
                    head.endpoint().site() + " interrupted the transfer: " + e.getMessage(), e);
        }
    }

    private static HubAnswer read(
            HubPath path, FileHead head, OriginStream stream, byte[] bytes, HubOrigin.Keeper keeper)
            throws IOException {
        ByteBuffer content = ByteBuffer.wrap(bytes);
        FileHash hash = new FileHash(stream.sizeBytes(), head.hash());
        ByteBuffer step = ByteBuffer.allocate(64 << 10);
        while (stream.read(step.clear()) >= 0) {
            content.put(step.array(), 0, Math.min(content.remaining(), step.position()));
            hash.update(step.flip());
        }
        Optional<HubFile> file = hash.finish();
        if (file.isEmpty()) {
            return HubAnswer.unverified(
                    stream.endpoint() + " sent content for " + path + " that does not match its size or ETag");
        }
        boolean isWhole = content.capacity() == stream.sizeBytes();
        byte[] inline = isWhole && content.capacity() <= INLINE_BYTES_MAX ? bytes : new byte[0];
        HubAnswer answer = new HubAnswer(200, head.answer().headers(), file, inline);
        if (isWhole) {
            String type = answer.header("content-type").orElse("").replaceFirst(";.*", "");
            path.source().ifPresent(source -> keeper.keep(file.get().digest(), content.flip(), type, source));
        }
        return head.hash()
                .map(digits -> answer.with("etag", '"' + digits + '"'))
                .orElse(answer);
    }

    @Override
    public void close() {
        threads.shutdownNow();
    }

    /**
     * Computes a file's SHA-256 digest, and verifies the file against its ETag. An ETag of 40 or 64 hex digits is git's object name on
     * the hub, and the plain SHA-1 or SHA-256 of the content on a repository manager.
     */
    private static final class FileHash {
        private final long sizeBytes;
        private final Optional<String> expected;
        private final MessageDigest sha256 = Digest.hasher();
        private final List<MessageDigest> others = new ArrayList<>();
        private long hashed;

        /** @param expected the ETag, if it is a hash */
        FileHash(long sizeBytes, Optional<String> expected) {
            this.sizeBytes = sizeBytes;
            this.expected = expected;
            if (expected.isPresent()) {
                others.addAll(expected.get().length() == 40 ? List.of(sha1(), sha1()) : List.of(Digest.hasher()));
                others.getFirst().update(("blob " + sizeBytes + "\0").getBytes(StandardCharsets.US_ASCII));
            }
        }

        private static MessageDigest sha1() {
            try {
                return MessageDigest.getInstance("SHA-1");
            } catch (NoSuchAlgorithmException e) {
                throw new IllegalStateException("every JDK has SHA-1", e);
            }
        }

        void update(ByteBuffer bytes) {
            hashed += bytes.remaining();
            others.forEach(hash -> hash.update(bytes.duplicate()));
            sha256.update(bytes);
        }

        /** Returns empty if the file is incomplete, or does not match its ETag. */
        Optional<HubFile> finish() {
            byte[] digest = sha256.digest();
            boolean matches = expected.isEmpty()
                    || Stream.concat(Stream.of(digest), others.stream().map(MessageDigest::digest))
                            .map(HexFormat.of()::formatHex)
                            .anyMatch(expected.get()::equals);
            return matches && hashed == sizeBytes
                    ? Optional.of(new HubFile(Digest.ofBytes(digest), sizeBytes))
                    : Optional.empty();
        }
    }
}
