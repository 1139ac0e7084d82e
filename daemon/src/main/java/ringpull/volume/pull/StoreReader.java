package ringpull.volume.pull;

import com.google.protobuf.ByteString;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.PullStream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.Source;
import ringpull.core.blob.Verification;
import ringpull.core.config.Config;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.ManifestJson;
import ringpull.host.containerd.MirrorClient;
import ringpull.host.os.Descriptor;
import ringpull.host.os.UnixSocket;
import ringpull.v1.FetchRequest;
import ringpull.v1.LendReply;
import ringpull.volume.list.ArtifactSource;
import ringpull.volume.list.LentFile;

/**
 * Reads the blobs that the store has pinned for a command, in the cheapest way that is open to its user: from the file, from a
 * descriptor that the daemon lends, or through the mirror or the control socket. The caller verifies the bytes. Thread-safe.
 */
public final class StoreReader implements AutoCloseable {
    /** A file up to this size is read from the store directly, because a request would cost more than its bytes. */
    private static final int DIRECT_BYTES_MAX = 1 << 20;

    private final ControlClient daemon;
    private @Nullable MirrorClient mirror;

    public StoreReader(ControlClient daemon) {
        this.daemon = daemon;
    }

    private synchronized MirrorClient mirror() throws IOException {
        if (mirror == null) {
            mirror = new MirrorClient(ControlClient.mirror(daemon.status()), true);
        }
        return mirror;
    }

    /** @param repository empty for a blob that the mirror does not serve */
    public InputStream open(Digest digest, Optional<Source> repository) throws IOException, InterruptedException {
        return repository.isPresent()
                ? mirror().blob(repository.get(), digest)
                : daemon.read(digest).closingData();
    }

    /** Reads through the control socket, also if the store has no space, because the mirror serves no list of added files. */
    public byte[] manifest(Source repository, Digest digest) throws IOException {
        try {
            return daemon.readWhole(digest, ManifestJson.BYTES_MAX);
        } catch (CommandFailed notStored) {
            FetchRequest request = FetchRequest.newBuilder()
                    .setBlob(FetchRequest.Blob.newBuilder()
                            .setRepository(repository.wireName())
                            .setDigest(digest.toString()))
                    .setMayBypassStore(true)
                    .build();
            try (PullStream call = daemon.fetch(request, _ -> {})) {
                var _ = call.await().orElseThrow(() -> notStored);
                return call.data().readNBytes(ManifestJson.BYTES_MAX);
            }
        }
    }

    /**
     * @param file the blob's place in the store
     * @param release runs when the result is first closed
     */
    ArtifactSource.Content content(ArtifactSource.Layer layer, Path file, boolean isInMirror, Runnable release) {
        ContentPart blob = layer.part();
        return new ArtifactSource.Content() {
            private boolean isClosed;
            private boolean isLost;

            @Override
            public Optional<Path> stored() {
                return Optional.of(file);
            }

            @Override
            public Optional<ContentPart> learned() {
                return Optional.of(blob);
            }

            @Override
            public Optional<LentFile> borrow() {
                return blob.sizeBytes() <= DIRECT_BYTES_MAX
                        ? Optional.empty()
                        : daemon.lend(blob.digest(), true)
                                .flatMap(loan -> ladder(loan, blob)
                                        .flatMap(ladder ->
                                                descriptor(loan).map(open -> new LentFile(open, blob, ladder))));
            }

            @Override
            public void repair() {
                if (daemon.lend(blob.digest(), false).isEmpty()) {
                    try (PullStream call =
                            daemon.fetch(DaemonLayers.request(layer).build(), _ -> {})) {
                        call.checkArrived();
                    } catch (CommandFailed e) {
                        isLost = true;
                    }
                }
            }

            @Override
            public InputStream open() throws IOException, InterruptedException {
                Optional<byte[]> small = readSmall(file, blob);
                if (small.isEmpty()
                        && blob.sizeBytes() <= DIRECT_BYTES_MAX
                        && Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)
                        && Files.isReadable(file)) {
                    repair();
                }
                if (isLost) {
                    return pastStore(layer);
                }
                return small.isPresent()
                        ? new ByteArrayInputStream(small.get())
                        : StoreReader.this.open(
                                blob.digest(), isInMirror ? Optional.of(layer.repository()) : Optional.empty());
            }

            @Override
            public void close() {
                if (!isClosed) {
                    isClosed = true;
                    release.run();
                }
            }
        };
    }

    /** Reads a blob that the store has lost, and cannot take again because its disk has failed. */
    private InputStream pastStore(ArtifactSource.Layer layer) throws IOException {
        PullStream call =
                daemon.fetch(DaemonLayers.request(layer).setMayBypassStore(true).build(), _ -> {});
        try {
            if (call.await().isPresent()) {
                return call.closingData();
            }
        } catch (CommandFailed e) {
            // The file of a URL or a share needs a new pull.
        }
        call.close();
        throw new IOException("its file in the store was damaged: check the node's disk, and run the command again");
    }

    /** For a caller that needs no ladder. Empty if the blob is small, or if the daemon cannot lend it. */
    public Optional<Descriptor> borrowFile(ContentPart blob) {
        // Without a ladder, the daemon would hash the file first.
        return blob.sizeBytes() <= DIRECT_BYTES_MAX
                ? Optional.empty()
                : daemon.lend(blob.digest(), true).flatMap(this::descriptor);
    }

    private static Optional<Ladder> ladder(LendReply loan, ContentPart blob) {
        try {
            return Optional.of(new Ladder(
                    blob.sizeBytes(),
                    loan.getLadderPagesList().stream()
                            .map(ByteString::toByteArray)
                            .toList()));
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    private Optional<Descriptor> descriptor(LendReply loan) {
        Path lent = Path.of(loan.getFile());
        Duration timeout = Timeouts.STANDARD.of(Wait.FILE_LOAN);
        try {
            if (Files.isReadable(lent)) {
                return openOwn(lent);
            }
            try (UnixSocket socket = UnixSocket.connect(Config.Users.filesSocket(daemon.controlSocket()), timeout)) {
                socket.timeout(timeout);
                socket.send(loan.getTicket(), Optional.empty());
                return socket.receive().file();
            }
        } catch (IOException e) {
            return Optional.empty(); // the daemon sends the bytes instead
        }
    }

    /** Root must not be led to copy a file that the daemon could not read itself. */
    private Optional<Descriptor> openOwn(Path lent) throws IOException {
        Object daemonUser = Files.getAttribute(daemon.controlSocket(), "unix:uid", LinkOption.NOFOLLOW_LINKS);
        Descriptor open = Descriptor.openItself(lent);
        boolean isOwn = false;
        try {
            isOwn = open.isFile() && Files.getAttribute(open.path(), "unix:uid").equals(daemonUser);
            return isOwn ? Optional.of(open) : Optional.empty();
        } finally {
            if (!isOwn) {
                open.close();
            }
        }
    }

    /** Empty if the file is large, unreadable for this user, or damaged. */
    private static Optional<byte[]> readSmall(Path file, ContentPart blob) {
        if (blob.sizeBytes() > DIRECT_BYTES_MAX || !Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
            return Optional.empty();
        }
        try (InputStream in = Files.newInputStream(file, LinkOption.NOFOLLOW_LINKS)) {
            byte[] bytes = in.readNBytes((int) blob.sizeBytes());
            var _ = Verification.of(blob.digest(), ByteBuffer.wrap(bytes));
            return Optional.of(bytes);
        } catch (IOException | DigestMismatch e) {
            return Optional.empty();
        }
    }

    @Override
    public synchronized void close() {
        if (mirror != null) {
            mirror.close();
        }
    }
}
