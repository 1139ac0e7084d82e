package ringpull.catalog.publish;

import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.publish.keep.NameReply;
import ringpull.catalog.publish.keep.NameSite;
import ringpull.catalog.publish.keep.RingPicture;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.NameRecords;
import ringpull.catalog.publish.record.RecordFiles;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Restriction;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.limits.FoldedLog;
import ringpull.store.NamedContent;
import ringpull.v1.NameState.Standing;

/** Connects the rules of published names to the daemon's ring and store. Thread-safe. */
record RingSite(
        PublishedNames.Parts parts, RecordFiles files, NameRecords records, NameExchange members, VersionPins versions)
        implements NameSite {
    private static final FoldedLog log = FoldedLog.of(RingSite.class);

    private static final int KEEPERS = 5;
    private static final int USERS = 4;
    private static final int HOLDERS_MAX = 64;

    @Override
    public Instant now() {
        return parts.clock().instant();
    }

    @Override
    public RingPicture ring() {
        return parts.pictures().take();
    }

    @Override
    public List<Member> keepers(String name) {
        return parts.ring().orderOfEquals(Digest.of(name.getBytes(StandardCharsets.UTF_8)), KEEPERS);
    }

    @Override
    public List<Member> users(String name) {
        return parts.shared().announcers(ImageName.parse(name)).stream()
                .limit(USERS)
                .toList();
    }

    @Override
    public List<Member> announcedHolders(String name) {
        return parts.shared().announcers(VersionPins.key(name)).stream()
                .limit(HOLDERS_MAX)
                .toList();
    }

    @Override
    public List<Member> takers(String name) {
        return parts.copier().get().takers(name);
    }

    @Override
    public Set<MemberId> cachers(Digest root) {
        Set<MemberId> ids = parts.ring().holders(root).stream()
                .map(holder -> holder.member().id())
                .collect(Collectors.toSet());
        return parts.store().summary(root).isEmpty()
                ? ids
                : Sets.union(ids, Set.of(parts.ring().self().id()));
    }

    @Override
    public NameRecord record(String name) {
        return records.find(name);
    }

    @Override
    public NameRecord change(String name, UnaryOperator<NameRecord> change) throws IOException {
        return records.change(name, change);
    }

    @Override
    public List<NameReply> ask(List<Member> asked, String name, boolean listsPins) throws InterruptedException {
        return members.ask(asked, name, listsPins);
    }

    @Override
    public List<NameReply> send(List<Member> receivers, NameRecord record) throws InterruptedException {
        return members.send(receivers, record);
    }

    @Override
    public NameReply reply(String name, boolean listsPins) {
        Map<Digest, Boolean> whole = Map.of();
        try {
            if (listsPins) {
                versions.adoptKeep(name, false);
                whole = versions.whole(name);
            }
        } catch (IOException e) {
            log.warn("cannot update the record of {}: {}", name, e.toString());
        }
        NameRecord record = records.find(name);
        return new NameReply(
                parts.ring().self(),
                record,
                records.isSaved(name),
                standing(listsPins && !record.isKnown()),
                whole.keySet(),
                Maps.filterValues(whole, Boolean::booleanValue).keySet(),
                record.isKnown() ? ring().sightings(record) : Map.of());
    }

    private Standing standing(boolean mayNeedRoom) {
        if (parts.ring().isDrained()) {
            return Standing.DRAINED;
        }
        if (parts.ring().has(Restriction.CORDONED)) {
            return Standing.CORDONED;
        }
        return mayNeedRoom && !files.hasRoom() ? Standing.FULL : Standing.STAYING;
    }

    @Override
    public List<VersionPin> pins(String name) {
        return versions.of(name).stream().map(VersionPins::describe).toList();
    }

    @Override
    public void release(VersionPin pin) throws IOException {
        versions.release(pin);
    }

    /** The node that orders a copy needs only the version's list of files. */
    @Override
    public Copied copy(CopyOrder order, List<Member> takers, int count) throws InterruptedException {
        try {
            if (ManifestContents.digests(parts.store(), order.root()).isEmpty()) {
                var _ = parts.pulls()
                        .describe(new ImageName(Source.RING_ONLY, order.root().toString()), Optional.empty());
            }
            NamedContent content = Publisher.content(parts, order.name(), order.root());
            // A taker would evict its cache for a download that cannot succeed.
            for (NamedContent.Part part : content.parts()) {
                if (parts.store().names().isMissing(part)
                        && parts.ring().find(part.digest(), false).isEmpty()) {
                    return Copied.failed("no live node has " + part.digest() + ", a file of the version");
                }
            }
            return parts.copier().get().copy(content, order, takers, count);
        } catch (PullFailed | IOException | IllegalArgumentException e) {
            return Copied.failed(String.valueOf(e.getMessage()));
        }
    }
}
