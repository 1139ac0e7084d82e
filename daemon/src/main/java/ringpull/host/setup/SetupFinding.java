package ringpull.host.setup;

import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/**
 * A problem that was found in the configuration of a client, and that the operator must fix.
 *
 * @param subject as in {@link Problem}
 * @param problem one line that says what was found, and where
 * @param remedy instructions with the exact text and commands; may have several lines
 */
public record SetupFinding(ProblemType type, String subject, String problem, String remedy) {
    public SetupFinding(ProblemType type, String problem, String remedy) {
        this(type, "", problem, remedy);
    }

    /** For a finding that only a command prints. */
    public SetupFinding(String problem, String remedy) {
        this(ProblemType.OTHER, problem, remedy);
    }

    /** For a finding whose remedy is one line. */
    Problem asProblem() {
        return asProblem(problem + "; " + remedy);
    }

    Problem asProblem(String text) {
        return new Problem(type, subject, text);
    }
}
