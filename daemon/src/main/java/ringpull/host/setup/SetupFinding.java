package ringpull.host.setup;

/**
 * A problem that keeps containerd from using the mirror, and that the operator must fix.
 *
 * @param problem one line that says what was found, and where
 * @param remedy instructions with the exact text and commands; may have several lines
 */
public record SetupFinding(String problem, String remedy) {}
