package ringpull.catalog.publish;

import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.catalog.hub.ModelName;
import ringpull.catalog.name.NamePattern;
import ringpull.catalog.publish.keep.Inquiry;
import ringpull.catalog.publish.keep.Retention;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.NameVersion;
import ringpull.catalog.publish.record.NameVersion.State;
import ringpull.catalog.publish.record.Witnesses;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.store.NamedContent;

/** What {@code rm}, {@code unpin} and {@code members --forget} mean for published names. Blocks on other members. Thread-safe. */
public final class Withdrawals {
    private final RingSite site;
    private final Consumer<String> removing;

    /**
     * What a command for all nodes has changed in the records.
     *
     * @param unconfirmed the names whose witnesses have not stored the change
     */
    public record Withdrawn(List<NamedContent> versions, List<String> unconfirmed) {}

    /** @param removing is told of each name that a command is removing from this node */
    Withdrawals(RingSite site, Consumer<String> removing) {
        this.site = site;
        this.removing = removing;
    }

    public static boolean isPublished(String name) {
        return Reference.parse(name) instanceof Reference.Published;
    }

    private static boolean isWholeName(NamePattern pattern) {
        return !pattern.isDigest()
                && Reference.parse(pattern.toString()).versioned().isEmpty();
    }

    /** Extends a pattern for {@code ring://NAME} to the same versions under {@code hf://NAME}. */
    public NamePattern withModels(NamePattern pattern) {
        String name = name(pattern);
        removing.accept(name);
        List<String> roots = site.record(name).versions().stream()
                .filter(version -> pattern.selects(header(name, version)))
                .map(version -> version.root().toString())
                .toList();
        String repository = Reference.parse(name).withoutScheme();
        return pattern.or(content -> content.kind() == NamedContent.Kind.MODEL
                && roots.stream().anyMatch(root -> PublishedNames.isVersion(content, root))
                && Reference.parse(content.name()) instanceof Reference.Model model
                && standsFor(ModelName.of(model).repository(), repository));
    }

    /** A model's name also finds the published name in lower case. */
    private static boolean standsFor(String model, String published) {
        return model.equals(published) || model.toLowerCase(Locale.ROOT).equals(published);
    }

    private static String name(NamePattern pattern) {
        Reference typed = Reference.parse(pattern.toString());
        return typed.versioned().map(Reference.Versioned::name).orElse(typed).text();
    }

    private static NamedContent header(String name, NameVersion version) {
        return new NamedContent(name, NamedContent.Kind.FILES, version.root().toString(), List.of(), Instant.EPOCH);
    }

    /**
     * Of these published versions, the ids of those that {@code rm} removes only with {@code --force}, each with the reason.
     *
     * @param isEverywhere whether all nodes remove them
     */
    public Map<String, String> refusals(List<NamedContent> selected, List<NamePattern> patterns, boolean isEverywhere)
            throws InterruptedException {
        Map<String, String> refusals = new HashMap<>();
        for (NamedContent needed : isEverywhere ? List.<NamedContent>of() : needed(selected)) {
            refusals.put(
                    needed.id(),
                    needed.name() + " keeps a copy on this node: remove it with --everywhere, or add --force, and the"
                            + " ring makes another copy");
        }
        for (Map.Entry<String, List<NamedContent>> name : byName(selected).entrySet()) {
            List<NamedContent> single = name.getValue().stream()
                    .filter(header ->
                            patterns.stream().noneMatch(pattern -> isWholeName(pattern) && pattern.selects(header)))
                    .toList();
            // This node's own record may be outdated.
            for (NameVersion current : single.isEmpty()
                    ? List.<NameVersion>of()
                    : Inquiry.lookUp(site, name.getKey()).record().current().stream()
                            .toList()) {
                NamedContent header = header(name.getKey(), current);
                refusals.put(
                        header.id(),
                        header.version() + " is the current version of " + header.name()
                                + ": publish another version first, remove the whole name, or add --force");
            }
        }
        return refusals;
    }

    /** Of these published versions, those whose name needs this node's copy. */
    public List<NamedContent> needed(List<NamedContent> versions) throws InterruptedException {
        List<NamedContent> needed = new ArrayList<>();
        for (Map.Entry<String, List<NamedContent>> name :
                byName(pinnedHere(versions)).entrySet()) {
            Inquiry census = Inquiry.census(site, name.getKey());
            name.getValue().stream()
                    .filter(version ->
                            !decidesAlone(census) && Retention.needsOwnCopy(census, Digest.parse(version.version())))
                    .forEach(needed::add);
        }
        return needed;
    }

    private boolean isPinnedHere(NamedContent version) {
        return site.versions().of(version.name()).stream()
                .anyMatch(pin -> pin.content().id().equals(version.id()));
    }

    /** Those of these versions that this node pins for their names. */
    public List<NamedContent> pinnedHere(List<NamedContent> versions) {
        return versions.stream().filter(this::isPinnedHere).toList();
    }

    /** Whether no command for all nodes could be used instead. A node that has been away for a day only seems to be alone. */
    private static boolean decidesAlone(Inquiry census) {
        return !census.ring().allowsCopies()
                || (census.ring().isAlone() && census.quorum().doubt().isEmpty());
    }

    private static Map<String, List<NamedContent>> byName(List<NamedContent> versions) {
        return versions.stream().collect(Collectors.groupingBy(NamedContent::name));
    }

    /** Called after a command for this node alone, with the versions that it had pinned before. The name gives up those without a copy. */
    public void afterRelease(List<NamedContent> pinned) throws IOException, InterruptedException {
        List<NamedContent> released =
                pinned.stream().filter(version -> !isPinnedHere(version)).toList();
        Set<String> ids = released.stream().map(NamedContent::id).collect(Collectors.toSet());
        for (String name : byName(released).keySet()) {
            Inquiry census = Inquiry.census(site, name);
            NameRecord known = census.record();
            if (decidesAlone(census) && census.quorum().doubt().isEmpty()) {
                var _ = site.change(
                        name,
                        _ -> known.marking(
                                version -> ids.contains(header(name, version).id())
                                        && census.copies(version.root()).isEmpty(),
                                State.RELEASED));
                var _ = census.spread();
            }
        }
    }

    /**
     * Called after a command for all nodes. Marks the selected versions, so that nothing restores them, and absent nodes follow.
     *
     * @param found names that the nodes have reported, which a pattern may select by a digest
     * @param sparesCurrent whether the current version stays, unless a pattern selects its whole name
     */
    public Withdrawn withdraw(List<NamePattern> patterns, Collection<String> found, State state, boolean sparesCurrent)
            throws IOException, InterruptedException {
        Set<String> names = Stream.concat(
                        found.stream(),
                        patterns.stream()
                                .filter(pattern -> isPublished(pattern.toString()))
                                .map(Withdrawals::name))
                .filter(Withdrawals::isPublished)
                .collect(Collectors.toCollection(TreeSet::new));
        Withdrawn result = new Withdrawn(new ArrayList<>(), new ArrayList<>());
        for (String name : names) {
            Inquiry census = Inquiry.census(site, name);
            NameRecord before = census.record();
            boolean isWhole = patterns.stream()
                    .anyMatch(pattern ->
                            isWholeName(pattern) && pattern.toString().equals(name));
            Predicate<NameVersion> isSelected = version -> version.state().compareTo(state) < 0
                    && (isWhole || !sparesCurrent || version.stamp() < before.stamp())
                    && patterns.stream().anyMatch(pattern -> pattern.selects(header(name, version)));
            before.versions().stream()
                    .filter(isSelected)
                    .forEach(version -> result.versions.add(header(name, version)));
            var _ = site.change(
                    name,
                    _ -> isWhole && state == State.REMOVED ? before.removed() : before.marking(isSelected, state));
            if (before.isKnown() && !census.spread()) {
                result.unconfirmed.add(name);
            }
        }
        return result;
    }

    /** Of these nodes, those that are absent witnesses of a name. The roster remembers a node only for a day. */
    public Set<String> witnesses(Set<String> nodes) throws IOException {
        return site.files().all().stream()
                .flatMap(record -> record.witnesses().members().stream())
                .filter(witness -> isForgotten(witness, nodes))
                .map(Witnesses.Witness::name)
                .collect(Collectors.toSet());
    }

    /** Removes {@link #witnesses} from this node's records. */
    public void forget(Set<String> nodes) throws IOException {
        for (NameRecord record : site.files().all()) {
            Witnesses before = record.witnesses();
            List<Witnesses.Witness> left = before.members().stream()
                    .filter(witness -> !isForgotten(witness, nodes))
                    .toList();
            if (left.size() < before.members().size()) {
                var _ = site.change(record.name(), known -> known.with(before.next(left, before.lost())));
            }
        }
    }

    private boolean isForgotten(Witnesses.Witness witness, Set<String> nodes) {
        return nodes.contains(witness.name()) && !site.ring().nodes().containsKey(witness.id());
    }
}
