package ringpull.host.setup;

import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The changes made to a client's configuration files.
 *
 * @param written files that point to the mirror
 * @param changed those of them that are new or have new content
 * @param removed files that were deleted
 * @param findings problems that the operator must fix
 */
public record ClientOutcome(List<Path> written, Set<Path> changed, List<Path> removed, List<SetupFinding> findings) {
    static final ClientOutcome NONE = new ClientOutcome(List.of(), Set.of(), List.of(), List.of());

    public ClientOutcome {
        written = List.copyOf(written);
        changed = Set.copyOf(changed);
        removed = List.copyOf(removed);
        findings = List.copyOf(findings);
    }

    public ClientOutcome with(SetupFinding finding) {
        return new ClientOutcome(
                written,
                changed,
                removed,
                Stream.concat(findings.stream(), Stream.of(finding)).toList());
    }
}
