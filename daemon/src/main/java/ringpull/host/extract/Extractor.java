package ringpull.host.extract;

import static java.nio.charset.StandardCharsets.UTF_8;
import static ringpull.host.os.Libc.LIBC;

import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.net.URISyntaxException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.Digest;
import ringpull.core.layer.Declined;
import ringpull.host.os.Descriptor;
import ringpull.host.os.Errno;
import ringpull.host.os.UnixSocket;

/**
 * Starts one confined process, and has it extract the layers of one image. Needs root. Thread-safe. Calls block in native code, so make
 * them on platform threads.
 */
public final class Extractor implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(Extractor.class);

    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    // The names in the staging folder, besides the finished jobs.
    static final String ROOT = "root";
    private static final String LOG = "log";

    private static final int LOG_BYTES_MAX = 1000;

    /** The launcher sets this property to the AOT cache that {@link ExtractorCache} has recorded. */
    static final String CACHE_PROPERTY = "ringpull.extractor.cache";

    /** The standard output is for replies. Unlike the launcher's flags, these leave the cache at a random address. */
    private static final List<String> JAVA_FLAGS = List.of(
            "--enable-native-access=ALL-UNNAMED",
            "-XX:+UseSerialGC",
            "-XX:-UsePerfData",
            "-XX:+DisableAttachMechanism",
            "-XX:TieredStopAtLevel=1",
            "-XX:CICompilerCount=1",
            "-XX:+DisplayVMOutputToStderr",
            "-Xlog:disable",
            // Machine code that was recorded on a newer processor would kill the JVM on an older one.
            "-XX:+UnlockDiagnosticVMOptions",
            "-XX:-AOTAdapterCaching",
            "-XX:+VerifySharedSpaces", // ignores a damaged cache
            // With 96 MiB for zstd and the JVM's own memory, these stay below 512 MiB.
            "-Xms32m",
            "-Xmn16m",
            "-Xmx160m",
            "-XX:MaxDirectMemorySize=176m",
            "-XX:+ExitOnOutOfMemoryError");

    private static final int SIGCONT = 18;
    private static final int SIGSTOP = 19;
    private static final int P_PID = 1;
    private static final int WSTOPPED = 2;
    private static final int WEXITED = 4;
    private static final int WNOWAIT = 0x01000000;

    private final Path staging;
    private final AtomicInteger numbers = new AtomicInteger();
    private final AtomicLong replies = new AtomicLong();

    /** Whether the process is stopped for a rename, which may wait for the disk. */
    private volatile boolean isMoving;

    private final Activity activity;

    /** The jobs that await a reply. Job 0 is the start. */
    private final Map<Integer, CompletableFuture<String>> jobs = new ConcurrentHashMap<>();

    private final Process process;
    private final Object sending = new Object();
    private volatile @Nullable UnixSocket socket;
    private volatile @Nullable Declined ended;

    private Extractor(Path staging, Process process) {
        this.staging = staging;
        this.process = process;
        activity = new Activity(process.pid());
    }

    /**
     * Returns when the process is confined.
     *
     * @param staging is created, and must not exist. Folders can be renamed from there only within its mount.
     * @param freeBytesMin the space that must stay free in its file system
     * @throws IOException also if the process cannot be confined
     */
    public static Extractor start(Path staging, long freeBytesMin) throws IOException {
        return start(staging, freeBytesMin, _ -> {});
    }

    /** @param onLaunch receives the extractor as soon as {@link #isHealthy} and {@link #kill} can be called */
    public static Extractor start(Path staging, long freeBytesMin, Consumer<Extractor> onLaunch) throws IOException {
        Files.createDirectory(
                staging, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        Extractor extractor = null;
        try (Descriptor folder = Descriptor.openFolderItself(staging);
                UnixSocket listener = UnixSocket.listen(folder.path().resolve(ExtractorProcess.SOCKET), 1)) {
            Kernel.setMode(Kernel.raw(staging), 0700); // removes an inherited setgid bit
            Files.createDirectory(staging.resolve(ROOT));
            ProcessBuilder program = command(staging, options(), ExtractorProcess.class, Long.toString(freeBytesMin));
            extractor = new Extractor(staging, Capabilities.start(program));
            onLaunch.accept(extractor);
            extractor.connect(listener);
            return extractor;
        } catch (IOException | RuntimeException e) {
            if (extractor == null) {
                delete(staging);
            } else {
                extractor.close();
            }
            throw e;
        }
    }

    private static List<String> options() throws IOException {
        String cache = System.getProperty(CACHE_PROPERTY);
        String jar = jar().toString();
        return cache == null ? List.of("-cp", jar) : List.of("-XX:AOTCache=" + cache, "-cp", jar);
    }

    /** The command for a main class that enters the {@link Sandbox}. It inherits no variable. */
    static ProcessBuilder command(Path staging, List<String> options, Class<?> main, String... arguments) {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(JAVA_FLAGS);
        command.add("-XX:ActiveProcessorCount=" + Runtime.getRuntime().availableProcessors());
        command.addAll(options);
        command.add(main.getName());
        command.addAll(List.of(arguments));
        ProcessBuilder builder = new ProcessBuilder(command)
                .directory(staging.resolve(ROOT).toFile())
                .redirectError(staging.resolve(LOG).toFile());
        builder.environment().clear();
        builder.environment().putAll(Map.of("LC_ALL", "C.UTF-8", "MALLOC_ARENA_MAX", "2"));
        return builder;
    }

    /** A confined process cannot load classes from a folder, so a build uses the jar next to its classes. */
    static Path jar() throws IOException {
        String classPath = System.getProperty("java.class.path");
        if (classPath.endsWith("ringpull.jar") && !classPath.contains(":")) {
            return Path.of(classPath).toAbsolutePath();
        }
        try {
            return Path.of(Extractor.class
                            .getProtectionDomain()
                            .getCodeSource()
                            .getLocation()
                            .toURI())
                    .resolveSibling("ringpull.jar");
        } catch (URISyntaxException e) {
            throw new IOException("cannot find ringpull.jar", e);
        }
    }

    private void connect(UnixSocket listener) throws IOException {
        CompletableFuture<String> ready = new CompletableFuture<>();
        jobs.put(0, ready);
        Thread.ofPlatform().daemon().name("extractor-replies").start(this::readReplies);
        try {
            ready.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        } catch (ExecutionException e) {
            throw declined(e);
        } catch (TimeoutException e) {
            String late = "the extractor has not started in " + TIMEOUT.toSeconds() + " s" + lastWords();
            log.warn("{}", late);
            throw new IOException(late, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
        listener.timeout(TIMEOUT);
        UnixSocket accepted = listener.accept();
        socket = accepted;
        accepted.timeout(TIMEOUT);
    }

    private void readReplies() {
        try (DataInputStream in = new DataInputStream(process.getInputStream())) {
            while (true) {
                String kind = in.readUTF();
                int number = in.readInt();
                String text = in.readUTF();
                replies.incrementAndGet();
                CompletableFuture<String> job = kind.equals(ExtractorProcess.PROGRESS) ? null : jobs.get(number);
                if (job != null && (kind.equals(ExtractorProcess.READY) || kind.equals(ExtractorProcess.DONE))) {
                    job.complete(text);
                } else if (job != null) {
                    job.completeExceptionally(new Declined(Declined.Kind.valueOf(kind), text));
                }
            }
        } catch (IOException | IllegalArgumentException e) {
            process.destroyForcibly();
            Declined failure = new Declined(Declined.Kind.FAILED, "the extractor has ended" + lastWords());
            ended = failure;
            jobs.values().forEach(job -> job.completeExceptionally(failure));
        }
    }

    private String lastWords() {
        try (InputStream in = Files.newInputStream(staging.resolve(LOG))) {
            String text = new String(in.readNBytes(LOG_BYTES_MAX), UTF_8).strip();
            return text.isEmpty() ? "" : ": " + text.replace('\n', ' ');
        } catch (IOException e) {
            return "";
        }
    }

    /** False if the process owes a reply, and has not worked on it since the last call. It hangs if that lasts. */
    public boolean isHealthy() {
        return jobs.values().stream().allMatch(CompletableFuture::isDone)
                || isMoving
                || activity.isWorking(replies.get());
    }

    public long pid() {
        return process.pid();
    }

    /** Makes the start and all extractions fail. Extracted layers stay until {@link #close}. */
    public void kill() {
        process.destroyForcibly();
    }

    /**
     * Extracts a layer in gzip, zstd or plain form, and returns after it has matched its diffID. Call it for all layers at once. The
     * caller closes the descriptors, which must be regular files that are open only for reading. An interrupt cancels the extraction.
     *
     * @param isBottom whether it is the first layer of its image
     */
    public ExtractedLayer extract(Descriptor blob, Digest diffId, boolean isBottom)
            throws Declined, InterruptedException {
        return attempt(blob, diffId, isBottom, true);
    }

    private ExtractedLayer attempt(Descriptor blob, Digest diffId, boolean isBottom, boolean mayGuess)
            throws Declined, InterruptedException {
        int number = numbers.incrementAndGet();
        CompletableFuture<String> reply = new CompletableFuture<>();
        jobs.put(number, reply);
        try {
            send(number + " " + diffId + " " + isBottom + " " + mayGuess, blob);
            try {
                String text = reply.get();
                if (mayGuess && text.equals(ExtractorProcess.MISGUESSED)) {
                    discard(number);
                    return attempt(blob, diffId, isBottom, false);
                }
                long tarBytes = Long.parseLong(text.split(" ", -1)[0]);
                return new ExtractedLayer(moveOut(number), isBottom, tarBytes, text.endsWith(" true"));
            } catch (ExecutionException e) {
                discard(number);
                throw declined(e);
            } catch (InterruptedException e) {
                cancel(number);
                throw e;
            }
        } catch (IOException | NumberFormatException e) {
            throw Declined.of(Declined.Kind.FAILED, e);
        } finally {
            jobs.remove(number);
        }
    }

    private static Declined declined(ExecutionException e) {
        return Declined.of(Declined.Kind.FAILED, e.getCause() == null ? e : e.getCause());
    }

    private void send(String job, Descriptor blob) throws IOException {
        checkReadOnlyFile(blob);

        synchronized (sending) {
            Declined failure = ended;
            UnixSocket open = socket;
            if (failure != null || open == null) {
                throw failure != null ? failure : new IOException("the extractor is closed");
            }
            try {
                open.send(job, Optional.of(blob));
            } catch (IOException e) {
                process.destroyForcibly();
                throw e;
            }
        }
    }

    private void cancel(int number) throws IOException {
        synchronized (sending) {
            UnixSocket open = socket;
            if (open != null) {
                open.send(Integer.toString(number), Optional.empty());
            }
        }
    }

    /** Any other descriptor would let the process reach something outside its folder. */
    private static void checkReadOnlyFile(Descriptor file) throws Declined {
        if (!file.isFile() || !file.isReadOnly()) {
            throw new Declined(Declined.Kind.FAILED, "the layer is not a regular file that is open only for reading");
        }
    }

    /** Frees the space of a declined layer at once, because containerd needs it. */
    private void discard(int number) {
        try {
            delete(moveOut(number));
        } catch (IOException e) {
            log.debug("the files of a declined layer stay until the extractor is closed: {}", e.toString());
        }
    }

    /**
     * Moves a job's folder out of the process's root. The process is stopped meanwhile: a path that it was resolving in the folder
     * could otherwise go on with "..", and would never meet that root.
     */
    private synchronized Path moveOut(int number) throws IOException {
        String name = Integer.toString(number);
        int pid = (int) process.pid();
        boolean isStopping = process.isAlive() && LIBC.kill(pid, SIGSTOP) == 0;
        try {
            while (process.isAlive()
                    && !(isStopping && LIBC.waitid(P_PID, pid, new byte[128], WSTOPPED | WEXITED | WNOWAIT) == 0)) {
                if (!isStopping || Errno.last() != Errno.EINTR) {
                    throw new IOException("cannot stop the extractor");
                }
            }
            isMoving = true;
            return Files.move(
                    staging.resolve(ROOT).resolve(name), staging.resolve(name), StandardCopyOption.ATOMIC_MOVE);
        } finally {
            isMoving = false;
            if (isStopping && process.isAlive()) {
                LIBC.kill(pid, SIGCONT);
            }
        }
    }

    /** Kills the process, so that running extractions are declined, and deletes the staging folder. */
    @Override
    public void close() {
        process.destroyForcibly();
        synchronized (sending) {
            UnixSocket open = socket;
            socket = null;
            if (open != null) {
                open.close();
            }
        }
        boolean wasInterrupted = Thread.interrupted();
        try {
            // Paths are deleted by name, which is safe only when nothing can replace them with links.
            if (!process.waitFor(TIMEOUT)) {
                throw new IOException("the extractor does not end");
            }
            synchronized (this) {
                delete(staging);
            }
        } catch (IOException | InterruptedException e) {
            wasInterrupted |= e instanceof InterruptedException;
            log.warn("cannot delete {}: {}", staging, e.toString());
        } finally {
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Deletes a staging folder that no process uses, if it exists. Follows no link. */
    public static void delete(Path folder) throws IOException {
        if (!Files.exists(folder, LinkOption.NOFOLLOW_LINKS)) {
            return;
        }
        Files.walkFileTree(folder, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) throws IOException {
                Files.deleteIfExists(file);
                return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFileFailed(Path file, IOException failure) throws IOException {
                if (failure instanceof NoSuchFileException) {
                    return FileVisitResult.CONTINUE; // a declined layer is being deleted too
                }
                throw failure;
            }

            @Override
            public FileVisitResult postVisitDirectory(Path emptied, @Nullable IOException failure) throws IOException {
                Files.deleteIfExists(emptied);
                return FileVisitResult.CONTINUE;
            }
        });
    }
}
