package ringpull.core.blob;

/** An exception that says why content cannot be had. */
public interface ContentFailure {
    Reason reason();

    /** Whether the sources answered that the content does not exist. */
    boolean notFound();
}
