package ringpull.core.metrics;

import java.util.Optional;

/**
 * A problem as anybody may see it. Only {@link ProblemList} creates one, and leaves out the text unless its check is registered as
 * public. Ports without authentication, and the socket for ordinary users, accept only this type.
 */
public final class PublicProblem {
    private final ProblemList.Kind kind;
    private final Optional<String> text;

    PublicProblem(ProblemList.Kind kind, Optional<String> text) {
        this.kind = kind;
        this.text = text;
    }

    public ProblemList.Kind kind() {
        return kind;
    }

    /** Empty if the text may name content. */
    public Optional<String> text() {
        return text;
    }
}
