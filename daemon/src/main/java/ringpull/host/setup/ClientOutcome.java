package ringpull.host.setup;

import java.nio.file.Path;
import java.util.List;

/**
 * The changes made to a client's configuration files.
 *
 * @param written files that point to the mirror
 * @param removed files that were deleted
 * @param findings problems that the operator must fix
 */
public record ClientOutcome(List<Path> written, List<Path> removed, List<SetupFinding> findings) {
    public ClientOutcome {
        written = List.copyOf(written);
        removed = List.copyOf(removed);
        findings = List.copyOf(findings);
    }
}
