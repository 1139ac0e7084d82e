package ringpull.api.page;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.catalog.name.Holdings;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.core.text.Quantities;

/** This node's content by name, with the members that hold it. Holders come from the inventories in memory. */
final class ContentSection {
    private static final int ROWS_MAX = 50;
    private static final int HOLDERS_NAMED_MAX = 8;
    private static final int BLOBS_COMPARED_MAX = 16;
    private static final int DIGITS_MIN = 6;

    private final StatusPage.Sources sources;
    private final Cached<List<ListedName>> entries;

    /** @param visible the public names, most recently used first */
    private record Listing(List<ListedName> visible, int privateNames) {}

    ContentSection(StatusPage.Sources sources, Cached<List<ListedName>> entries) {
        this.sources = sources;
        this.entries = entries;
    }

    private Listing read() throws IOException, InterruptedException {
        List<ListedName> all = entries.get();
        List<ListedName> visible = all.stream()
                .filter(name -> !name.isPrivate())
                .sorted(Comparator.comparing(ListedName::lastUse).reversed())
                .toList();
        return new Listing(visible, all.size() - visible.size());
    }

    Html render(String search) throws IOException, InterruptedException {
        Listing all = read();
        String text = search.strip().toLowerCase(Locale.ROOT);
        String digits = text.replaceFirst("^(?:.*@)?sha256:", "");
        Optional<String> prefix =
                digits.matches("[0-9a-f]{" + DIGITS_MIN + ",64}") ? Optional.of(digits) : Optional.empty();
        List<ListedName> found = all.visible.stream()
                .filter(name ->
                        name.sample().content().name().toLowerCase(Locale.ROOT).contains(text)
                                || prefix.filter(hex -> has(name.sample(), hex)).isPresent())
                .toList();
        Map<MemberId, String> members = new HashMap<>();
        sources.membership()
                .members()
                .forEach(
                        state -> members.put(state.member().id(), state.member().name()));
        Set<Digest> running = sources.downloads().get().stream()
                .map(download -> download.fetch().digest())
                .collect(Collectors.toSet());
        Html rows = found.isEmpty()
                ? Html.note(
                        text.isEmpty()
                                ? "This node has no public content yet."
                                : "No public name on this node matches.")
                : Html.table(
                        List.of("Name", "Kind", "Version", "Size", "Last used", "Holders", "On this node"),
                        found.stream()
                                .limit(ROWS_MAX)
                                .map(name -> row(name, members, running))
                                .toList());
        return Html.join(Stream.of(
                Digest.tryParse("sha256:" + digits)
                        .filter(digest -> found.stream().anyMatch(name -> has(name.sample(), digest.hex())))
                        .map(this::blob)
                        .orElse(Html.NONE),
                rows,
                Html.more(found.size() - ROWS_MAX, "Search, or run ringpull ls."),
                found.stream()
                                .limit(ROWS_MAX)
                                .allMatch(name -> name.sample().pins().isEmpty())
                        ? Html.NONE
                        : Html.note("ringpull ls --everywhere counts the pins on other nodes."),
                all.privateNames == 0
                        ? Html.NONE
                        : Html.note("Added files, URLs and private names, which only ringpull ls shows: "
                                + all.privateNames)));
    }

    /** Empty unless the key selects a public name of this node. */
    Optional<NameProgress> progress(String key) throws IOException, InterruptedException {
        return key.isEmpty()
                ? Optional.empty()
                : entries.get().stream()
                        .filter(name -> !name.isPrivate()
                                && NameProgress.key(name.sample()).equals(key))
                        .findFirst()
                        .map(name -> NameProgress.of(
                                name.sample(), sources.membership().self().id(), sources.holders()));
    }

    private static boolean has(Holdings.Entry entry, String prefix) {
        return version(entry).startsWith(prefix)
                || entry.digests().anyMatch(digest -> digest.hex().startsWith(prefix));
    }

    private static String version(Holdings.Entry entry) {
        return entry.content().version().replace("sha256:", "");
    }

    static Html shortVersion(Holdings.Entry entry) {
        String version = version(entry);
        return Html.of("<code>%s</code>", version.substring(0, Math.min(12, version.length())));
    }

    private Html blob(Digest digest) {
        Stream<String> own = sources.store().find(digest).stream()
                .map(_ -> sources.membership().self().name());
        List<String> holders = Stream.concat(
                        own,
                        sources.holders().find(digest, true).stream()
                                .map(holder -> holder.member().name()))
                .distinct()
                .toList();
        return Html.of("<p>Nodes that hold the blob <code>%s</code>: %s</p>", digest.brief(), names(holders));
    }

    private List<Object> row(ListedName name, Map<MemberId, String> members, Set<Digest> running) {
        Holdings.Entry entry = name.sample();
        List<String> holders = Stream.concat(
                        entry.isComplete()
                                ? Stream.of(sources.membership().self().name())
                                : Stream.<String>empty(),
                        sources.node().otherHolders(entry, BLOBS_COMPARED_MAX).stream()
                                .map(id -> members.getOrDefault(id, id.hex())))
                .toList();
        List<String> state = new ArrayList<>();
        if (entry.missing().stream().anyMatch(part -> running.contains(part.digest()))) {
            state.add("downloading"); // the section of downloads has the figure
        } else if (entry.isComplete()) {
            state.add(name.isWhole() ? "complete" : "partial");
        } else {
            state.add("incomplete (" + Quantities.bytes(name.presentBytes()) + " present)");
        }
        if (!entry.pins().isEmpty()) {
            state.add("pinned here");
        }
        return List.of(
                Html.of(
                        "<a href=\"?progress=%s\" title=\"Show its progress on all nodes\">%s</a>",
                        NameProgress.key(entry),
                        Html.withShortHashes(entry.content().name())),
                entry.content().kind(),
                shortVersion(entry),
                Quantities.bytes(name.sizeBytes()),
                Quantities.age(Duration.between(name.lastUse(), sources.clock().instant())) + " ago",
                names(holders),
                String.join(", ", state));
    }

    private static String names(List<String> holders) {
        String first = holders.stream().sorted().limit(HOLDERS_NAMED_MAX).collect(Collectors.joining(", "));
        return holders.isEmpty()
                ? "none"
                : holders.size() > HOLDERS_NAMED_MAX
                        ? first + " and " + (holders.size() - HOLDERS_NAMED_MAX) + " more"
                        : first;
    }
}
