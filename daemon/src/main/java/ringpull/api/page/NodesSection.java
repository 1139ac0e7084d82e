package ringpull.api.page;

import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.api.admin.BlobCounts;
import ringpull.api.page.NodeGrid.Cell;
import ringpull.api.page.NodeGrid.Shade;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.health.Finding;
import ringpull.cluster.health.FindingGroups;
import ringpull.cluster.health.Note;
import ringpull.cluster.health.RingHealth;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberVersion;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.Membership.MemberState;
import ringpull.core.text.HostList;
import ringpull.v1.FindingGroup;

/** The members as this node sees them, coloured by their health or by the progress of a name. It calls no other node. */
final class NodesSection {
    /** A larger ring has only the grid and the grouped problems. */
    private static final int ROWS_MAX = 32;

    private static final int NODES_CHARS_MAX = 60;

    private static final Shade HEALTHY = new Shade("healthy", "healthy");
    private static final Shade SLOW = new Shade("slow", "slow or limited");
    private static final Shade FAULTY = new Shade("faulty", "with problems");
    private static final Shade DOWN = new Shade("down", "not answering");
    private static final Shade UNKNOWN = new Shade("unknown", "unknown");
    private static final Shade COMPLETE = new Shade("complete", "complete");
    private static final Shade MOST = new Shade("most", "half or more");
    private static final Shade SOME = new Shade("some", "less than half");
    private static final Shade NOTHING = new Shade("nothing", "nothing");
    private static final List<Shade> SHADES =
            List.of(HEALTHY, SLOW, FAULTY, COMPLETE, MOST, SOME, NOTHING, DOWN, UNKNOWN);

    private final Membership membership;
    private final Holders holders;
    private final Reputation reputation;
    private final LongSupplier ownBlobs;

    NodesSection(Membership membership, Holders holders, Reputation reputation, LongSupplier ownBlobs) {
        this.ownBlobs = ownBlobs;
        this.membership = membership;
        this.holders = holders;
        this.reputation = reputation;
    }

    Html render(Optional<NameProgress> progress) {
        RingHealth ring = new RingHealth(membership, holders, reputation);
        List<MemberState> present = ring.members().stream()
                .filter(state -> state.status() != Membership.Status.LEFT)
                .toList();
        return Html.of(
                "%s%s",
                progress.map(name -> progress(name, present)).orElseGet(() -> health(ring, present)),
                ring.members().size() <= ROWS_MAX ? table(ring) : Html.NONE);
    }

    private static Html health(RingHealth ring, List<MemberState> members) {
        FindingGroups groups = ring.groups();
        return Html.join(Stream.of(
                NodeGrid.render(
                        members.stream()
                                .map(state -> cell(state, ring.of(state)))
                                .toList(),
                        SHADES),
                list("problems", groups.problems()),
                list("notes", groups.notes()),
                groups.nodesWithProblems() == 0
                        ? Html.NONE
                        : Html.note("ringpull status --everywhere shows the details.")));
    }

    private static Cell cell(MemberState state, List<Finding> findings) {
        Shade shade;
        if (state.status() != Membership.Status.ALIVE) {
            shade = DOWN;
        } else if (findings.stream().anyMatch(Finding::isProblem)) {
            shade = FAULTY;
        } else if (findings.isEmpty()) {
            shade = HEALTHY;
        } else {
            shade = findings.getFirst().id().equals(Note.NOT_ANNOUNCED.id()) ? UNKNOWN : SLOW;
        }
        String tooltip = findings.stream()
                .map(finding -> finding.text().isEmpty() ? finding.summary() : finding.text())
                .collect(Collectors.joining("; "));
        return new Cell(state.member(), shade, findings.isEmpty() ? shade.legend() : tooltip);
    }

    private static Html list(String style, List<FindingGroup> groups) {
        return groups.isEmpty()
                ? Html.NONE
                : Html.of(
                        "<ul class=\"%s\">%s</ul>",
                        style,
                        Html.join(groups.stream()
                                .map(group ->
                                        Html.of("<li>%s: %s</li>", nodes(group.getNodesList()), group.getSummary()))));
    }

    private static String nodes(List<String> names) {
        return HostList.compress(names, NODES_CHARS_MAX) + (names.size() == 1 ? "" : " (" + names.size() + " nodes)");
    }

    private Html progress(NameProgress name, List<MemberState> members) {
        List<Cell> cells = members.stream().map(state -> cell(state, name)).toList();
        List<String> behind = cells.stream()
                .filter(cell -> !cell.shade().equals(COMPLETE))
                .map(cell -> cell.member().name())
                .toList();
        return Html.join(Stream.of(
                Html.of(
                        "<p>%s is complete on %s of %s nodes. <a href=\"?\">Show health</a></p>",
                        Html.withShortHashes(name.name()), cells.size() - behind.size(), cells.size()),
                NodeGrid.render(cells, SHADES),
                behind.isEmpty() ? Html.NONE : Html.of("<p>The others: %s</p>", nodes(behind)),
                name.isSample()
                        ? Html.note("Only its " + NameProgress.BLOBS_MAX + " largest blobs were compared.")
                        : Html.NONE));
    }

    private Cell cell(MemberState state, NameProgress name) {
        Member member = state.member();
        if (!state.status().counts()) {
            return new Cell(member, DOWN, DOWN.legend());
        }
        if (!holders.receivesInventoryOf(member)) {
            return new Cell(member, UNKNOWN, "announces only to its zone");
        }
        long bytes = name.presentBytes().getOrDefault(member.id(), 0L);
        if (bytes >= name.sizeBytes()) {
            return new Cell(member, COMPLETE, COMPLETE.legend());
        }
        int percent = (int) Math.min(99, 100.0 * bytes / name.sizeBytes());
        return new Cell(member, bytes == 0 ? NOTHING : percent < 50 ? SOME : MOST, percent + " %");
    }

    private Html table(RingHealth ring) {
        BlobCounts blobs = new BlobCounts(holders, membership.self().id(), ownBlobs.getAsLong());
        return Html.table(
                List.of("Node", "State", "Version", "Blobs"),
                ring.members().stream()
                        .sorted(Comparator.comparing(state -> state.member().name()))
                        .map(state -> row(state, blobs))
                        .toList());
    }

    private List<Object> row(MemberState state, BlobCounts blobs) {
        Member member = state.member();
        String version = MemberVersion.of(member);
        String standing = reputation
                .standing(member.id())
                .map(penalty -> ", " + penalty.kind())
                .orElse("");
        return List.of(
                member.name() + (member.id().equals(membership.self().id()) ? " (this node)" : ""),
                (state.status() + standing).toLowerCase(Locale.ROOT),
                version.isEmpty() ? "unknown" : version,
                blobs.of(state));
    }
}
