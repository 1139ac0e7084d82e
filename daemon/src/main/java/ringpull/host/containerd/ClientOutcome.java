package ringpull.host.containerd;

import java.nio.file.Path;
import java.util.List;

/**
 * What was done to a client's files.
 *
 * @param written files that name the mirror
 * @param removed files that are gone
 * @param findings what still needs a person's hand
 */
public record ClientOutcome(List<Path> written, List<Path> removed, List<SetupFinding> findings) {
    public ClientOutcome {
        written = List.copyOf(written);
        removed = List.copyOf(removed);
        findings = List.copyOf(findings);
    }
}
