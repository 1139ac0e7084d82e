package ringpull.volume.pull;

import java.time.Instant;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import ringpull.core.manifest.ContentPart;
import ringpull.host.os.Consistency;
import ringpull.volume.list.ArtifactLayers;
import ringpull.volume.list.ArtifactLayers.Entry;
import ringpull.volume.list.Original;

/** Describes the copies of a command's listed files: their permissions, and what the folder records about their originals. Thread-safe. */
final class ListedEntries {
    private final IdentityHashMap<PullTarget, Original> originals = new IdentityHashMap<>();
    private final Map<String, PullTarget> firstNames = new HashMap<>();

    /** @param isExact whether the bytes that will be written are certain to be those of the listed version */
    private ListedEntries(List<PullTarget> targets, Predicate<PullTarget> isExact) {
        for (PullTarget target : targets) {
            Original own = target.listed().map(ListedFile::original).orElse(Original.UNLISTED);
            PullTarget first = own.identity()
                    .map(key -> firstNames.computeIfAbsent(key, _ -> target))
                    .orElse(target);
            Optional<String> version = originals.getOrDefault(first, own).version();
            originals.put(
                    target, own.withVersion(version.isPresent() && isExact.test(target) ? version : Optional.empty()));
        }
    }

    /**
     * For files that the daemon downloads.
     *
     * @param hasDigest whether the user has stated a digest, which then decides the content
     */
    static ListedEntries ofDaemon(List<PullTarget> targets, boolean hasDigest) {
        return new ListedEntries(targets, _ -> !hasDigest);
    }

    /** For files that the command reads itself, through the page cache. */
    static ListedEntries direct(List<PullTarget> targets) {
        Instant now = Instant.now();
        return new ListedEntries(
                targets,
                target -> ListedPath.of(target)
                        .filter(file -> file.consistency() == Consistency.COHERENT
                                && !file.status().isRecent(now))
                        .isPresent());
    }

    /** The entry of a listed file before its download. */
    Entry of(PullTarget file) {
        return of(
                file,
                ContentPart.file(ContentPart.UNKNOWN_DIGEST, file.listedBytes().orElseThrow()));
    }

    Entry of(PullTarget file, ContentPart content) {
        return ArtifactLayers.file(
                        file.file(), content, file.listed().orElseThrow().mode())
                .copyOf(original(file));
    }

    private Original original(PullTarget file) {
        return Objects.requireNonNull(originals.get(file));
    }

    /** Whether an earlier target is the same file. */
    boolean isFurtherName(PullTarget file) {
        return original(file)
                .identity()
                .map(firstNames::get)
                .filter(first -> !first.equals(file))
                .isPresent();
    }
}
