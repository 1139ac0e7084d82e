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

    /** For a registry that is left without the mirror, because a rule of the site would not hold with it. */
    static SetupFinding rule(String registry, String why, String remedy) {
        return new SetupFinding(ProblemType.SITE_RULE, registry, registry + " is not mirrored: " + why, remedy);
    }

    Problem asProblem() {
        return asProblem(problem + "; " + remedy.strip().replaceAll("\\s+", " "));
    }

    Problem asProblem(String text) {
        return new Problem(type, subject, text);
    }
}
