package ringpull.core.text;

/**
 * A lasting fault that an operator can fix.
 *
 * @param subject empty, unless several things can have this fault, such as registries or files
 * @param text one line in the form "what is wrong (details): how to fix it". It is for people, and may change at any time
 */
public record Problem(ProblemType type, String subject, String text) {
    public Problem(ProblemType type, String text) {
        this(type, "", text);
    }

    /** A problem that another process has reported, whose release may know further types. */
    public static Problem reported(String id, String text) {
        ProblemType type = ProblemType.of(id);
        return new Problem(type, type == ProblemType.OTHER ? id : id.replaceFirst("[^:]*:?", ""), text);
    }

    /** Stays the same while the fault lasts, and is equal on all nodes that have it. Like the text, it may name private content. */
    public String id() {
        return subject.isEmpty() ? type.id() : type.id() + ":" + subject;
    }

    @Override
    public String toString() {
        return text;
    }
}
