package ringpull.volume.pull;

import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.host.os.Consistency;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileStatus;
import ringpull.host.os.Readers;
import ringpull.v1.Contents;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;
import ringpull.volume.list.ArtifactSource;
import ringpull.volume.list.Original;

/**
 * A file of a shared file system, in the version that it had when its folder was listed.
 *
 * @param path below the name that the user has typed
 * @param real where the links in that path led at the time
 * @param name its path in the target folder
 * @param device as {@code major:minor}
 * @param readers who can read it under this name
 */
record ListedPath(
        Path path, Path real, String name, FileStatus status, Consistency consistency, String device, Readers readers)
        implements ListedFile {
    /** Empty for any other target. */
    static Optional<ListedPath> of(PullTarget target) {
        return target.listed().filter(ListedPath.class::isInstance).map(ListedPath.class::cast);
    }

    @Override
    public Reference reference() {
        return Reference.Shared.of(path);
    }

    @Override
    public long sizeBytes() {
        return status.sizeBytes();
    }

    /** The copy lacks the folders and ACLs that protect the original, so its mode must do their work. */
    @Override
    public int mode() {
        int mode = switch (readers) {
            case Readers.All _ -> 0755;
            case Readers.Group _ -> 0750;
            case Readers.Owner _ -> 0700;
        };
        return status.isExecutable() ? mode : mode & ~0111;
    }

    @Override
    public Original original() {
        return original(Instant.now());
    }

    /**
     * Names share a copy only if they have the same readers. The inode numbers of an unknown file system may repeat. The copy of a
     * recently changed file is compared again when that has settled.
     */
    Original original(Instant now) {
        String file = consistency == Consistency.COHERENT
                ? identity() + " " + status.changed() + " " + sizeBytes()
                : version().hex();
        return new Original(
                consistency == Consistency.NO_CTIME
                        ? Optional.empty()
                        : Optional.of((status.isRecent(now) ? "recent " : "share ") + version()),
                Optional.of(file + " " + readers),
                readers instanceof Readers.Group(int gid) ? OptionalInt.of(gid) : OptionalInt.empty(),
                Optional.of(status.modified()));
    }

    @Override
    public Contents resolve(ControlClient daemon, ResolveRequest.Builder request, Consumer<ImagePullEvent> listener)
            throws CommandFailed {
        try (ShareClient files = new ShareClient(daemon)) {
            return daemon.resolve(request.setUrl(files.pass(this)).build(), listener);
        }
    }

    /** The listing has opened the file. */
    @Override
    public boolean mayRead(Resolution resolution) {
        return true;
    }

    /** Equal for all names of one file on this node. */
    String identity() {
        return device + " " + status.inode();
    }

    /** Differs after any change of the file, if its file system has a ctime. */
    private Digest version() {
        String text = "listed " + status.inode() + " " + status.owner() + " " + status.sizeBytes() + " "
                + status.modified() + " " + status.changed() + " " + real;
        return Digest.of(text.getBytes(StandardCharsets.UTF_8));
    }

    Descriptor open() throws CommandFailed {
        try {
            return Descriptor.open(real);
        } catch (IOException e) {
            throw new CommandFailed(ExitCode.FAILED, String.valueOf(e.getMessage()));
        }
    }

    void checkUnchanged(Descriptor file) throws IOException {
        if (!FileStatus.of(file).equals(status)) {
            throw new CommandFailed(
                    ExitCode.FAILED,
                    path + " changed during the pull: pull it again when its writer has closed it."
                            + " If you used --to without --atomic, empty that folder first");
        }
    }

    /** Reads the file without the daemon. */
    ArtifactSource.Content content() {
        return new ArtifactSource.Content() {
            private @Nullable Descriptor opened;

            @Override
            public Optional<Path> stored() {
                return Optional.empty();
            }

            @Override
            public boolean isIndependent() {
                return true;
            }

            @Override
            public InputStream open() throws IOException {
                Descriptor file = ListedPath.this.open();
                opened = file;
                checkUnchanged(file);
                consistency.dropStalePages(file);
                return new FilterInputStream(Files.newInputStream(file.path())) {
                    @Override
                    public int read(byte[] bytes, int offset, int length) throws IOException {
                        int count = super.read(bytes, offset, length);
                        if (count < 0) {
                            checkUnchanged(file);
                        }
                        return count;
                    }
                };
            }

            @Override
            public void close() {
                if (opened != null) {
                    opened.close();
                }
            }
        };
    }
}
