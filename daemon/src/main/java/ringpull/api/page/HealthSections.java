package ringpull.api.page;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberVersion;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.Membership.MemberState;
import ringpull.core.metrics.ProblemList.Kind;
import ringpull.core.metrics.PublicProblem;

/** This node's problems, and the members as this node sees them. */
final class HealthSections {
    private static final int MEMBERS_MAX = 100;
    private static final int PROBLEMS_PER_KIND_MAX = 10;

    private final StatusPage.Sources sources;

    HealthSections(StatusPage.Sources sources) {
        this.sources = sources;
    }

    Html problems(boolean showsNames) {
        List<String> lines = new ArrayList<>();
        List<PublicProblem> problems = sources.meters().problems().forAnybody();
        for (Kind kind : Kind.values()) {
            List<PublicProblem> all =
                    problems.stream().filter(problem -> problem.kind() == kind).toList();
            List<String> visible = all.stream()
                    .flatMap(problem -> problem.text().stream())
                    .limit(showsNames ? PROBLEMS_PER_KIND_MAX : 0)
                    .toList();
            int visibleCount = visible.size();
            lines.addAll(visible);
            if (all.size() > visibleCount) {
                lines.add((visibleCount > 0 ? "Further problems" : "Problems") + " of the kind " + kind.label() + ": "
                        + (all.size() - visibleCount));
            }
        }
        return lines.isEmpty()
                ? Html.of("<p class=\"good\">This node has no problems.</p>")
                : Html.of(
                        "<ul class=\"problems\">%s</ul>%s",
                        Html.join(lines.stream().map(line -> Html.of("<li>%s</li>", line))),
                        Html.note("ringpull status shows the full text."));
    }

    /** Members with a problem come first, so that they are not cut off in a large ring. */
    Html members() {
        List<MemberState> all = sources.membership().members();
        List<List<Object>> rows = all.stream()
                .sorted(Comparator.comparing(this::isWell)
                        .thenComparing(state -> state.member().name()))
                .limit(MEMBERS_MAX)
                .map(this::row)
                .toList();
        return Html.of(
                "%s%s",
                Html.table(List.of("Node", "State", "Version", "Blobs", "Problem"), rows),
                Html.more(all.size() - MEMBERS_MAX, "Run ringpull members."));
    }

    private boolean isWell(MemberState state) {
        return state.status() == Membership.Status.ALIVE && problem(state).isEmpty();
    }

    private String problem(MemberState state) {
        return Stream.concat(
                        sources.reputation().standing(state.member().id()).stream()
                                .map(standing -> standing.kind().name().toLowerCase(Locale.ROOT)),
                        Stream.of(state.problem()))
                .filter(text -> !text.isEmpty())
                .collect(Collectors.joining("; "));
    }

    private List<Object> row(MemberState state) {
        Member member = state.member();
        String version = MemberVersion.of(member);
        String problem = problem(state);
        return List.of(
                member.name() + (member.id().equals(sources.membership().self().id()) ? " (this node)" : ""),
                Html.of(
                        "<span class=\"%s\">%s</span>",
                        isWell(state) ? "good" : "bad", state.status().name().toLowerCase(Locale.ROOT)),
                version.isEmpty() ? "unknown" : version,
                state.blobs(),
                problem.isEmpty() ? "none" : problem);
    }
}
