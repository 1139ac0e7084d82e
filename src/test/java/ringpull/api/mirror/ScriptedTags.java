package ringpull.api.mirror;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import ringpull.catalog.tag.Tags;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;

/** Resolves the names that the test has added, and any other digest. */
public final class ScriptedTags implements Tags {
    private final Map<String, Source> sources = new ConcurrentHashMap<>();
    private final List<ImageName> asked = new CopyOnWriteArrayList<>();

    /** Resolves one tag. */
    public interface Source {
        TagOutcome resolve() throws InterruptedException;
    }

    public void put(String name, Source source) {
        sources.put(ImageName.parse(name).toString(), source);
    }

    public void put(String name, Content manifest, String mediaType) {
        TagOutcome outcome =
                new TagOutcome.Resolved(manifest.digest(), mediaType, manifest.bytes().length, Optional.empty());
        put(name, () -> outcome);
    }

    public List<ImageName> asked() {
        return List.copyOf(asked);
    }

    @Override
    public Optional<TagOutcome.Unresolved> refusal(ImageName manifest, TagOutcome.Resolved root) {
        return Optional.empty();
    }

    @Override
    public boolean hasRecord(ImageName name) {
        return false;
    }

    @Override
    public TagOutcome despiteLimit(ImageName name, TagOutcome.Unresolved limit) {
        return limit;
    }

    @Override
    public TagOutcome resolve(ImageName tag, Asker asker) throws InterruptedException {
        asked.add(tag);
        Source source = sources.get(tag.toString());
        if (source != null) {
            return source.resolve();
        }
        return Digest.tryParse(tag.reference())
                .<TagOutcome>map(digest -> new TagOutcome.Resolved(digest, "", -1, Optional.empty()))
                .orElse(new TagOutcome.Unresolved(Reason.NOT_FOUND, "no such tag"));
    }
}
