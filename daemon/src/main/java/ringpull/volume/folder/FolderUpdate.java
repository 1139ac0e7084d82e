package ringpull.volume.folder;

import com.google.common.collect.Iterables;
import com.google.common.collect.Maps;
import java.io.IOException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.files.FileProblem;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileStatus;
import ringpull.host.os.Inode;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.folder.PlacedLayer.State;
import ringpull.volume.list.ArtifactLayer;
import ringpull.volume.list.ArtifactLayer.Form;
import ringpull.volume.list.ArtifactLayers;
import ringpull.volume.list.ArtifactLayers.Entry;
import ringpull.volume.list.ArtifactSource;
import ringpull.volume.list.Bookkeeping;
import ringpull.volume.list.RelativePath;
import ringpull.volume.record.FileDigests;
import ringpull.volume.record.FolderRecord;
import ringpull.volume.record.FolderRecord.Written;

/**
 * Writes one version of a published name over the one that a folder has. It changes only files that {@link FolderRecord} lists, and
 * that still have the listed content. All others are the user's, except {@link Bytecode}. Used once.
 */
public final class FolderUpdate {
    private static final int OBSTACLES_NAMED_MAX = 20;
    private static final Digest EMPTY = Digest.of(new byte[0]);

    private final ArtifactCopy copy;
    private final TargetFolder target;
    private final FileDigests digests;
    private final String name;
    private final FolderRecord record;

    /** The layers of the new version, by their paths. */
    private final Map<RelativePath, ArtifactLayer> wanted = new HashMap<>();

    /** The folders of the new version. */
    private final Set<RelativePath> folders = new HashSet<>();

    /** The files and empty folders that earlier pulls wrote, and that are unchanged. */
    private final Map<RelativePath, Digest> owned = new HashMap<>();

    /** The folders of earlier versions that the new one lacks. */
    private final Set<RelativePath> departing = new HashSet<>();

    /** What an update needs from the command. */
    public interface Caller {
        /** Whether another command has written another version since this one resolved the name. That version may be newer. */
        boolean isOutdated();

        /**
         * The digests of each path that commands of release 0.2.0 wrote under this name, to any folder.
         *
         * @param version that of this folder; may be empty
         */
        Map<String, Set<Digest>> writtenByEarlierRelease(String version) throws IOException;

        /** Called before the first change to a folder that has files of another version. */
        void beginsMix();
    }

    public FolderUpdate(ArtifactCopy copy, String name) {
        this.copy = copy;
        this.name = name;
        target = copy.target();
        digests = copy.digests();
        record = new FolderRecord(target, name);
    }

    /**
     * Returns empty if the caller is outdated, and must resolve the name again. After a success, the version is durable.
     *
     * @throws IOException before any change, if a file of the user is in the way
     */
    public Optional<List<PlacedLayer>> run(ArtifactSource.Artifact artifact, ArtifactSource source, Caller caller)
            throws IOException, InterruptedException {
        digests.clear();
        List<Entry> entries = ArtifactLayers.of(artifact, source);
        target.forgetFolders();
        Optional<List<PlacedLayer>> placed = inTurn(artifact.root(), entries, source, caller);
        target.enter(RelativePath.TOP).close(); // removes the lock of a command that was killed at its very end
        target.sync(); // a lock that came back after a power cut would delay the next pull
        return placed;
    }

    private Optional<List<PlacedLayer>> inTurn(Digest root, List<Entry> entries, ArtifactSource source, Caller caller)
            throws IOException, InterruptedException {
        if (!hasVersion(root)) {
            try (TargetFolder.Turn _ = copy.lock(name)) {
                if (!hasVersion(root)) {
                    return update(root, entries, source, caller);
                }
            }
        }
        // The ranks that did not write verify at the same time, without the lock.
        Optional<List<PlacedLayer>> verified = verify(entries, source);
        if (verified.isPresent()) {
            return verified;
        }
        try (TargetFolder.Turn _ = copy.lock(name)) {
            return update(root, entries, source, caller);
        }
    }

    private boolean hasVersion(Digest root) {
        return FolderRecord.version(target.path(), name).equals(Optional.of(root.toString()))
                && !(FolderRecord.isOfEarlierRelease(target.path(), name) && Files.isWritable(target.path()));
    }

    /** Empty unless the folder has every file. */
    private Optional<List<PlacedLayer>> verify(List<Entry> entries, ArtifactSource source)
            throws IOException, InterruptedException {
        PackReader reader = new PackReader(source);
        FolderPlan plan = copy.plan(entries, reader);
        // A time is changed only with the lock, because another command may be writing another version.
        if (!plan.isComplete() || (plan.changesTimes() && Files.isWritable(target.path()))) {
            return Optional.empty();
        }
        restrictRecord(entries);
        target.syncLater(new RelativePath(Bookkeeping.state(name)));
        return Optional.of(copy.carryOut(plan, reader));
    }

    private void restrictRecord(List<Entry> entries) throws IOException {
        record.restrictTo(entries.stream()
                .filter(entry -> entry.layer().form() == Form.FILE)
                .flatMap(entry -> RelativePath.ofEntry(entry.name()).flatMap(target::locate).stream()));
    }

    private boolean isPresent(ArtifactLayer layer, RelativePath path) throws IOException {
        return layer.form() == Form.FILE
                ? digests.matches(target.path().resolve(path.text()), layer.part())
                : hasContent(path, layer.identity());
    }

    private Optional<List<PlacedLayer>> update(Digest root, List<Entry> entries, ArtifactSource source, Caller caller)
            throws IOException, InterruptedException {
        if (caller.isOutdated()) {
            return Optional.empty();
        }
        for (Entry entry : entries) {
            RelativePath.ofEntry(entry.name()).ifPresent(path -> {
                wanted.put(path, entry.layer());
                RelativePath folder = entry.layer().isSingle() ? path.parent() : path;
                if (!folders.contains(folder)) {
                    folders.addAll(folder.withParents());
                }
            });
        }
        boolean isPacked =
                entries.stream().anyMatch(entry -> entry.layer().packOffset().isPresent());
        List<Written> earlier = record.files();
        if (FolderRecord.isOfEarlierRelease(target.path(), name)) {
            earlier.addAll(writtenByEarlierRelease(source, caller));
        }
        List<Written> written = prepare(earlier);
        earlier.clear();
        if (!owned.isEmpty() && !FolderRecord.version(target.path(), name).equals(Optional.of(root.toString()))) {
            caller.beginsMix();
        }
        record.begin(
                Iterables.concat(
                        written,
                        Iterables.transform(
                                Maps.filterEntries(owned, file -> !isWanted(file))
                                        .entrySet(),
                                file -> new Written(file.getKey().toString(), file.getValue()))),
                isPacked);
        removeOwned(this::hasOtherType);
        updateModes();
        List<PlacedLayer> placed = write(entries, new PackReader(source));
        if (placed.stream().noneMatch(layer -> layer.state().isFailure())) {
            removeOwned(path -> !wanted.containsKey(path));
            restrictRecord(entries);
            record.complete(written, root, isPacked);
        }
        return Optional.of(placed);
    }

    private boolean isWanted(Map.Entry<RelativePath, Digest> file) {
        ArtifactLayer layer = wanted.get(file.getKey());
        return layer != null && layer.isSingle() && layer.identity().equals(file.getValue());
    }

    private List<PlacedLayer> write(List<Entry> entries, EntrySource source) throws IOException, InterruptedException {
        copy.existing().mayReplace(owned);
        try {
            return copy.carryOut(copy.plan(entries, source), source);
        } finally {
            copy.existing().mayReplace(Map.of());
        }
    }

    private Set<Written> writtenByEarlierRelease(ArtifactSource source, Caller caller)
            throws IOException, InterruptedException {
        Optional<Digest> version = FolderRecord.attribute(target.path(), name).flatMap(Digest::tryParse);
        Map<String, Set<Digest>> toAnyFolder =
                caller.writtenByEarlierRelease(version.map(Digest::toString).orElse(""));
        Set<Written> files = new HashSet<>();
        try {
            if (version.isPresent()) {
                ArtifactLayers.of(new ArtifactSource.Artifact(Source.RING_ONLY, version.get(), Set.of()), source)
                        .forEach(entry -> files.add(new Written(
                                entry.layer().name(), entry.layer().part().digest())));
                return files;
            }
        } catch (IOException e) {
            // No node has that version's list any more.
        }
        toAnyFolder.forEach((path, all) -> all.forEach(digest -> files.add(new Written(path, digest))));
        return files;
    }

    /** Finds the owned files, and checks that no others are in the way. Returns those of the new version that will be owned. */
    private List<Written> prepare(List<Written> earlier) throws IOException {
        String unchanged = "nothing in " + target.displayPath() + " was changed: ";
        Set<String> obstacles = new TreeSet<>();
        List<Written> written = new ArrayList<>();
        Set<RelativePath> remainders = new HashSet<>();
        String current = "";
        try {
            for (Written file : earlier) {
                current = file.path();
                Optional<RelativePath> path = RelativePath.ofEntry(file.path());
                path.ifPresent(this::noteDeparture);
                if (path.isPresent() && hasContent(path.get(), file.digest())) {
                    owned.put(path.get(), file.digest());
                } else if (path.isPresent()) {
                    remainders.add(firstMissing(path.get()).parent());
                }
            }
            for (RelativePath folder : remainders) {
                current = folder.toString();
                if (!folder.isTop()
                        && TargetFolder.names(target.path().resolve(current)).isEmpty()) {
                    owned.put(folder, EMPTY); // an interrupted update has removed its files, but not yet itself
                }
            }
            for (RelativePath path : wanted.keySet()) {
                current = path.toString();
                obstacle(path).ifPresent(found -> obstacles.add(found.toString()));
                if (target.find(path).isEmpty() || isOwned(path)) {
                    written.add(new Written(current, layer(path).identity()));
                }
            }
        } catch (IOException e) {
            throw new IOException(unchanged + current + " cannot be read (" + FileProblem.describe(e) + ")", e);
        }
        if (!obstacles.isEmpty()) {
            throw new IOException(unchanged
                    + obstacles.stream().limit(OBSTACLES_NAMED_MAX).collect(Collectors.joining(", "))
                    + (obstacles.size() > OBSTACLES_NAMED_MAX ? " and others" : "")
                    + (obstacles.size() == 1
                            ? " " + State.DIFFERS
                            : " exist with different content: remove them, or choose another folder"));
        }
        return written;
    }

    /** Notes the folders of an earlier file that the new version lacks. */
    private void noteDeparture(RelativePath file) {
        RelativePath folder = file.parent();
        while (!folder.isTop() && !folders.contains(folder) && departing.add(folder)) {
            folder = folder.parent();
        }
    }

    private ArtifactLayer layer(RelativePath path) {
        return Objects.requireNonNull(wanted.get(path));
    }

    private boolean hasContent(RelativePath path, Digest digest) throws IOException {
        Path there = target.locate(path).orElse(null);
        FileStatus status =
                there == null ? null : Inode.at(there).map(Inode::status).orElse(null);
        if (there == null || status == null) {
            return false;
        }
        if (status.isLink()) {
            return ArtifactLayer.identityOfLink(Files.readSymbolicLink(there)).equals(digest);
        }
        return status.isFolder() ? digest.equals(EMPTY) : digests.has(there, digest);
    }

    /** The first folder above a path that is missing or is no folder; otherwise the path itself. */
    private RelativePath firstMissing(RelativePath wantedPath) {
        RelativePath path = wantedPath;
        while (!target.isFolder(path.parent())) {
            path = path.parent();
        }
        return path;
    }

    /** The user's file, folder or link that keeps this path from being written. */
    private Optional<RelativePath> obstacle(RelativePath wantedPath) throws IOException {
        ArtifactLayer layer = layer(wantedPath);
        RelativePath path = firstMissing(wantedPath);
        boolean isItself = path.equals(wantedPath);
        boolean isFree = target.find(path).isEmpty()
                || (isItself && !layer.isSingle() && target.isFolder(path))
                || isOwned(path)
                || (isItself && layer.isSingle() && isPresent(layer, path));
        return isFree ? Optional.empty() : Optional.of(path);
    }

    /** Whether this is an owned file, compiled Python, or a folder that has nothing else. */
    private boolean isOwned(RelativePath path) throws IOException {
        if (!target.isFolder(path)) {
            return owned.containsKey(path)
                    || Bytecode.isCacheOrFolder(path, target.path().resolve(path.text()));
        }
        List<Path> children;
        try (Stream<Path> list = Files.list(target.path().resolve(path.toString()))) {
            children = list.toList();
        }
        for (Path child : children) {
            Optional<RelativePath> below = RelativePath.ofEntry(path + "/" + child.getFileName());
            if (below.isEmpty() || !isOwned(below.get())) {
                return false;
            }
        }
        return !children.isEmpty() || owned.containsKey(path) || path.name().equals(Bytecode.FOLDER);
    }

    /**
     * Whether the new version has a folder where this file or link is, a file or link in place of this folder or of one above it, or
     * something else where one of the two has a link.
     */
    private boolean hasOtherType(RelativePath old) {
        boolean isFolder = target.isFolder(old);
        ArtifactLayer next = wanted.get(old);
        if (!isFolder && next != null && next.isSingle()) {
            return !next.identity().equals(owned.get(old))
                    && (next.form() == Form.LINK
                            || Files.isSymbolicLink(target.path().resolve(old.toString())));
        }
        return (!isFolder && folders.contains(old))
                || (isFolder ? old : old.parent())
                        .withParents().stream().anyMatch(path -> wanted.containsKey(path) && !folders.contains(path));
    }

    /** Removes the selected files, and the folders that this leaves empty. */
    private void removeOwned(Predicate<RelativePath> selects) throws IOException {
        List<RelativePath> selected = owned.keySet().stream()
                .filter(selects)
                .sorted(Comparator.comparing(RelativePath::toString).reversed())
                .toList();
        removeBytecode(selected);
        for (RelativePath path : selected) {
            if (hasContent(path, Objects.requireNonNull(owned.remove(path)))) {
                target.checkLock();
                remove(path);
            }
        }
    }

    /** A folder that keeps only its compiled files could still be imported, as an empty package. */
    private void removeBytecode(List<RelativePath> removed) throws IOException {
        var _ = Bytecode.removeFor(target, removed.stream(), wanted::containsKey);
        Set<RelativePath> affected = new HashSet<>(departing);
        removed.forEach(path -> affected.add(path.parent()));
        for (RelativePath folder : affected) {
            RelativePath cache = Bytecode.folderIn(folder);
            if (!folders.contains(cache) && target.isFolder(cache)) {
                var _ = Bytecode.remove(target, folder, _ -> departing.contains(folder));
                remove(cache);
            }
        }
    }

    private void remove(RelativePath path) throws IOException {
        try (Descriptor above = target.enter(path.parent())) {
            Path there = above.path().resolve(path.name());
            boolean isFolder = target.isFolder(path);
            digests.relink(there, () -> Files.delete(there));
            if (isFolder) {
                target.forgetFolders();
            }
        } catch (DirectoryNotEmptyException e) {
            return;
        }
        if (!path.parent().isTop() && !folders.contains(path.parent())) {
            remove(path.parent());
        }
    }

    /** A version may make a file executable without changing it. The bit is never removed, because the user may have set it. */
    private void updateModes() throws IOException {
        for (Map.Entry<RelativePath, Digest> file : owned.entrySet()) {
            ArtifactLayer layer = wanted.get(file.getKey());
            if (layer == null
                    || layer.form() != Form.FILE
                    || !layer.isExecutable()
                    || !layer.part().digest().equals(file.getValue())) {
                continue;
            }
            try (Descriptor folder = target.enter(file.getKey().parent());
                    Descriptor open = Descriptor.openItself(
                            folder.path().resolve(file.getKey().name()))) {
                int mode = (int) Files.getAttribute(open.path(), "unix:mode") & 0777;
                if (!layer.hasExecutableBitOf(mode)) {
                    // Each read permission gets its execute permission.
                    Files.setAttribute(open.path(), "unix:mode", mode | ((mode & 0444) >> 2));
                }
            } catch (FileSystemException e) {
                // The file system has fixed modes.
            }
        }
    }
}
