package ringpull.host.setup;

import ringpull.core.text.Problem;

/**
 * A problem that was found in the configuration of a client, and that the operator must fix.
 *
 * @param id identifies it in the daemon's list of problems
 * @param problem one line that says what was found, and where
 * @param remedy instructions with the exact text and commands; may have several lines
 */
public record SetupFinding(String id, String problem, String remedy) {
    /** For a finding that only a command prints. */
    public SetupFinding(String problem, String remedy) {
        this("setup", problem, remedy);
    }

    /** For a finding whose remedy is one line. */
    Problem asProblem() {
        return new Problem(id, problem + "; " + remedy);
    }
}
