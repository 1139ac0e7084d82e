package ringpull.volume.pull;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.core.blob.Digest;
import ringpull.volume.folder.ArtifactCopy;
import ringpull.volume.folder.AtomicFolder;
import ringpull.volume.folder.LinksAndFolders;
import ringpull.volume.folder.PlacedLayer;

/** Writes all names as one version of an {@link AtomicFolder}, and switches its link after the last. */
public final class AtomicWriter extends FolderWriter {
    private final int keep;
    private @Nullable AtomicFolder link;
    private @Nullable ArtifactCopy copy;

    /** Whether {@link #copy} is the link's current version, which needs no change. */
    private boolean isCurrent;

    private final Set<PullTarget> complete = Collections.newSetFromMap(new IdentityHashMap<>());

    /** @param keep the number of versions that stay, including the new one */
    public AtomicWriter(Path folder, Listing all, ArtifactCopy.Progress progress, int keep) {
        super(folder, all, progress);
        this.keep = keep;
    }

    @Override
    public void check() throws CommandFailed {
        try {
            AtomicFolder.check(folder);
        } catch (IOException e) {
            throw failed(e);
        }
    }

    @Override
    Optional<String> version(String name) {
        return AtomicFolder.version(folder);
    }

    private AtomicFolder link() throws IOException {
        if (link == null) {
            link = new AtomicFolder(folder);
        }
        return link;
    }

    @Override
    void place(ListedFiles files, Path store) throws IOException, InterruptedException {
        try {
            var _ = open(files, store).run(files.entries(), files);
        } finally {
            complete.addAll(files.complete()); // after a restart of the daemon, only the others are written
        }
        commitIfComplete();
    }

    private ArtifactCopy open(ListedFiles files, Path store) throws IOException, InterruptedException {
        if (copy == null) {
            link().lock(progress::waits);
            // The versions of release 0.5.0 lack the empty folders.
            Digest id =
                    AtomicFolder.isReadOnly(folder) && link().find(idOfNames()).isEmpty()
                            ? idWith(new LinksAndFolders(all.others().links(), List.of()))
                            : idOfNames();
            Optional<ArtifactCopy> current =
                    files.entries().size() == all.targets().size()
                            ? link().openUnchanged(id, files.entries(), files, store, progress)
                            : Optional.empty();
            isCurrent = current.isPresent();
            copy = current.isPresent() ? current.get() : link().stage(idOfNames(), store, progress);
        }
        return copy;
    }

    @Override
    Optional<List<PlacedLayer>> place(ControlClient daemon, FolderPull pull) throws IOException, InterruptedException {
        if (copy == null) {
            boolean isKnown = all.targets().size() == 1 && pull.unstored().isEmpty();
            Digest id = isKnown ? pull.id() : idOfNames();
            Optional<List<PlacedLayer>> unchanged = isKnown ? verifyCurrent(id, pull) : Optional.empty();
            if (unchanged.isPresent()) {
                return unchanged;
            }
            link().lock(progress::waits);
            if (isKnown && isOutdated(pull)) {
                link().unlock();
                return Optional.empty();
            }
            copy = link().stage(id, pull.layers().store(), progress);
        }
        List<PlacedLayer> placed = pull.writeTo(copy, pull.entries());
        if (isComplete(placed)) {
            complete.add(pull.target());
            commitIfComplete();
        }
        return Optional.of(placed);
    }

    /** Empty unless the link leads to this version, and its files are intact. */
    private Optional<List<PlacedLayer>> verifyCurrent(Digest id, FolderPull pull)
            throws IOException, InterruptedException {
        if (link().find(id).isEmpty()) {
            link().lock(progress::waits); // another rank may be writing it
        }
        Optional<Path> current = link().find(id);
        if (current.isPresent()) {
            link().unlock(); // The ranks that did not write verify at the same time.
            try (ArtifactCopy existing =
                    link().open(current.get(), pull.layers().store(), progress)) {
                List<PlacedLayer> placed = pull.writeTo(existing, pull.entries());
                if (isComplete(placed)) {
                    existing.sync();
                    return Optional.of(placed);
                }
            }
        }
        return Optional.empty();
    }

    private void commitIfComplete() throws IOException {
        if (complete.size() == all.targets().size()) {
            finish(Objects.requireNonNull(copy));
            if (!isCurrent) {
                all.check().run();
                link().commit(
                                keep,
                                all.targets().stream()
                                        .allMatch(file -> ListedPath.of(file).isPresent()),
                                progress::note);
            }
        }
    }

    private Digest idOfNames() {
        return idWith(all.others());
    }

    private Digest idWith(LinksAndFolders others) {
        return Digest.of(Stream.concat(all.targets().stream().map(PullTarget::name), others.describe())
                .toList()
                .toString()
                .getBytes(StandardCharsets.UTF_8));
    }

    @Override
    public void close() {
        disconnect();
        if (copy != null) {
            copy.close();
        }
        if (link != null) {
            link.close();
        }
    }
}
