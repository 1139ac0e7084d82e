package ringpull.cli.doctor;

/**
 * The result of one check.
 *
 * @param subject what was checked, such as {@code libdisni} or {@code mlx5_0 port 1}
 * @param advice the recommended action; empty if none is needed
 */
public record Diagnosis(String subject, Level level, String text, String advice) {
    /** The severity of a result. */
    public enum Level {
        OK,
        /** A recommendation. It does not by itself mark a feature as unusable. */
        NOTE,
        /** A problem that prevents a configured feature from working. */
        BAD
    }

    static Diagnosis ok(String subject, String text) {
        return new Diagnosis(subject, Level.OK, text, "");
    }

    static Diagnosis note(String subject, String text, String advice) {
        return new Diagnosis(subject, Level.NOTE, text, advice);
    }

    static Diagnosis bad(String subject, String text, String advice) {
        return new Diagnosis(subject, Level.BAD, text, advice);
    }
}
