package ringpull.volume.pull;

import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import ringpull.api.client.CommandFailed;
import ringpull.core.manifest.ContentPart;
import ringpull.host.os.Consistency;
import ringpull.volume.folder.EntrySource;
import ringpull.volume.folder.PlacedLayer;
import ringpull.volume.list.ArtifactLayers;
import ringpull.volume.list.ArtifactLayers.Entry;
import ringpull.volume.list.ArtifactSource;
import ringpull.volume.list.Original;

/**
 * The files of buckets and shares as one list of entries. The command reads some files of shares itself, and the daemon downloads the
 * others. Their digests are known only afterwards.
 */
final class ListedFiles implements EntrySource {
    private final List<Entry> entries = new ArrayList<>();
    private final IdentityHashMap<Entry, PullTarget> targets = new IdentityHashMap<>();
    private final Predicate<PullTarget> isDirect;
    private final Optional<ListedDownloads> downloads;
    private final ListedProgress progress;
    private final List<PullTarget> complete = new ArrayList<>();

    /** @param downloads empty only if all files are direct */
    ListedFiles(
            List<PullTarget> files,
            Predicate<PullTarget> isDirect,
            Optional<ListedDownloads> downloads,
            ListedProgress progress)
            throws CommandFailed {
        this.isDirect = isDirect;
        this.downloads = downloads;
        this.progress = progress;
        Instant now = Instant.now();
        Map<String, Optional<String>> versions = new HashMap<>();
        for (PullTarget target : files) {
            ListedFile file = target.listed().orElseThrow();
            Original original = file.original();
            // All names of one file have the version of the first, because they share a copy.
            Optional<String> version = original.identity()
                    .map(identity -> versions.computeIfAbsent(identity, _ -> original.version()))
                    .orElse(original.version());
            Entry entry = ArtifactLayers.file(
                            target.file(), ContentPart.file(ContentPart.UNKNOWN_DIGEST, file.sizeBytes()), file.mode())
                    .copyOf(original.withVersion(isExact(target, now) ? version : Optional.empty()));
            entries.add(entry);
            targets.put(entry, target);
        }
    }

    /** Whether the bytes that will be written are certain to be those of the listed version. */
    private boolean isExact(PullTarget target, Instant now) throws CommandFailed {
        if (!isDirect.test(target)) {
            return progress.options(target).getDigest().isEmpty(); // the user's digest decides the content
        }
        ListedPath file = ListedPath.of(target).orElseThrow(); // it is read through the page cache
        return file.consistency() == Consistency.COHERENT && !file.status().isRecent(now);
    }

    List<Entry> entries() {
        return entries;
    }

    /** The files that are in the folder by now. */
    List<PullTarget> complete() {
        return complete;
    }

    private PullTarget target(Entry entry) {
        return Objects.requireNonNull(targets.get(entry));
    }

    @Override
    public void expect(List<Entry> next) throws IOException {
        if (downloads.isPresent()) {
            downloads
                    .get()
                    .expect(next.stream()
                            .map(this::target)
                            .filter(isDirect.negate())
                            .toList());
        }
    }

    @Override
    public boolean hasSpaceFor(Entry entry) {
        return isDirect.test(target(entry)) || downloads.orElseThrow().hasSpaceFor(target(entry));
    }

    @Override
    public boolean mayRead(Entry entry) {
        return isDirect.test(target(entry)) || downloads.orElseThrow().mayRead(target(entry));
    }

    @Override
    public ArtifactSource.Content get(Entry entry, ContentPart blob) throws IOException {
        PullTarget target = target(entry);
        return isDirect.test(target)
                ? ListedPath.of(target).orElseThrow().content()
                : downloads.orElseThrow().get(target);
    }

    @Override
    public void ended(Entry entry, PlacedLayer result) throws IOException {
        PullTarget target = target(entry);
        if (!result.state().isFailure()) {
            complete.add(target);
        }
        if (isDirect.test(target)) {
            progress.copied(result);
        } else {
            downloads.orElseThrow().ended(target, result);
        }
    }
}
