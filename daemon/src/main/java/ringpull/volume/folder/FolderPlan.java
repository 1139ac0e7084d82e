package ringpull.volume.folder;

import java.io.IOException;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import ringpull.volume.disk.Parallel;
import ringpull.volume.folder.ExistingFiles.Found;
import ringpull.volume.folder.ExistingFiles.Kind;
import ringpull.volume.list.ArtifactLayer;
import ringpull.volume.list.ArtifactLayer.Form;
import ringpull.volume.list.ArtifactLayers.Entry;
import ringpull.volume.list.RelativePath;

/**
 * What it takes to bring a list into a folder: a step for each entry, in three phases. Making it changes nothing.
 *
 * @param steps in the order of the list
 * @param isIndependent false if two entries claim one path. The first must then get it
 */
record FolderPlan(List<Step> steps, boolean isIndependent) {
    enum Phase {
        /** Existing files whose digests the list lacks. They come first, so that nothing is added to another version. */
        COMPARE,
        WRITE,
        /** Further names of one original, which are linked to its first copy. */
        LINK
    }

    /**
     * @param index of the entry in the list
     * @param layer that of the entry, without its version if the source has not confirmed that
     */
    record Step(int index, Entry entry, ArtifactLayer layer, Found found, Phase phase) {
        Kind kind() {
            return found.kind();
        }

        Optional<RelativePath> path() {
            return RelativePath.ofEntry(layer.name());
        }
    }

    static FolderPlan of(List<Entry> entries, ExistingFiles existing, EntrySource source) throws IOException {
        Set<String> originals = new HashSet<>();
        List<Phase> phases = entries.stream()
                .map(entry ->
                        entry.layer().original().identity().map(originals::add).orElse(true) ? Phase.WRITE : Phase.LINK)
                .toList();
        return new FolderPlan(
                Parallel.map(
                        IntStream.range(0, entries.size()).boxed().toList(),
                        WriteQueue.THREADS,
                        index -> step(index, entries.get(index), phases.get(index), existing, source)),
                areIndependent(entries));
    }

    /** Compares an entry again, because earlier steps or other commands may have changed its path. */
    static Step again(Step step, ExistingFiles existing, EntrySource source) {
        return step(step.index, step.entry, step.phase, existing, source);
    }

    private static Step step(int index, Entry entry, Phase phase, ExistingFiles existing, EntrySource source) {
        ArtifactLayer layer = entry.layer();
        Found found = existing.compare(layer);
        if (ExistingFiles.hasDigest(layer)) {
            return new Step(index, entry, layer, found, phase);
        }
        if ((found.kind().hasContent() || found.kind() == Kind.LINKABLE) && !source.mayRead(entry)) {
            layer = layer.copyOf(layer.original().withVersion(Optional.empty()));
            found = existing.compare(layer);
        }
        boolean mayDiffer = found.kind() == Kind.OTHER
                || (found.kind() == Kind.UNKNOWN && !Bytecode.isCache(RelativePath.parse(layer.name())));
        return new Step(index, entry, layer, found, mayDiffer ? Phase.COMPARE : phase);
    }

    private static boolean areIndependent(List<Entry> entries) {
        Set<RelativePath> files = new HashSet<>();
        Set<RelativePath> folders = new HashSet<>();
        try {
            for (Entry entry : entries) {
                RelativePath path = RelativePath.parse(entry.layer().name());
                if (entry.layer().isSingle() && (path.isTop() || !files.add(path))) {
                    return false;
                }
                if (folders.add(path.parent())) {
                    folders.addAll(path.parent().withParents());
                }
            }
        } catch (IllegalArgumentException e) {
            return false;
        }
        return Collections.disjoint(files, folders);
    }

    List<Step> in(Phase phase) {
        return steps.stream().filter(step -> step.phase == phase).toList();
    }

    private Stream<Step> where(Predicate<Kind> selects) {
        return steps.stream().filter(step -> selects.test(step.kind()));
    }

    /** Whether the folder has every entry, if perhaps with other times. */
    boolean isComplete() {
        return steps.stream().allMatch(step -> step.kind().hasContent());
    }

    /** The first entry whose path has something else. */
    Optional<String> conflict() {
        return where(Kind.OTHER::equals).map(step -> step.layer.name()).findFirst();
    }

    /** Whether one step can create a file that another names. Only its download shows the files of an archive. */
    boolean mayOverlap() {
        return !isIndependent
                || steps.stream().map(Step::layer).anyMatch(layer -> !layer.isSingle() && !layer.isEmptyFolder());
    }

    /** The sizes of the plain files in these states, the largest first. */
    List<Long> sizes(Predicate<Kind> selects) {
        return where(selects)
                .filter(step -> step.layer.form() == Form.FILE && step.phase != Phase.LINK)
                .map(step -> step.layer.part().sizeBytes())
                .sorted(Collections.reverseOrder())
                .toList();
    }

    boolean changesTimes() {
        return where(Kind.OTHER_TIME::equals).findAny().isPresent();
    }

    /** The paths that may get new content. A link does so with its target. */
    Stream<RelativePath> changes() {
        return steps.stream()
                .filter(step ->
                        step.layer.form() == Form.LINK || (!step.kind().hasContent() && step.kind() != Kind.UNKNOWN))
                .flatMap(step -> step.path().stream());
    }

    /** The paths of the list's own {@link Bytecode}, in these states. */
    Set<RelativePath> bytecode(Predicate<Kind> selects) {
        return where(selects)
                .flatMap(step -> step.path().stream())
                .filter(Bytecode::isCache)
                .collect(Collectors.toSet());
    }
}
