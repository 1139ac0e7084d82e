package ringpull.cluster.home;

import java.util.Optional;
import java.util.OptionalLong;
import ringpull.core.blob.ImageName;

/** This node's side of the {@link HomeAnswers} about names. Blocks. */
public interface HomeNames {
    /**
     * Answers one question as a tag's home. Returns only the origin's current answer, because the caller has its own records.
     *
     * @param since from {@link HomeAnswers.Asking}; 0 for a request that begins now, and empty if a recent one will do
     */
    HomeAnswers.TagResolution lookUp(ImageName tag, OptionalLong since) throws InterruptedException;

    /** Whether this node has the same endpoints as a member whose lookup fails, and gets an answer from them. */
    boolean reachesRegistry(ImageName name, HomeAnswers.Reader member) throws InterruptedException;

    /** Logs in as the home of an image's name, unless the registry is known to refuse this node. */
    void logIn(ImageName name) throws InterruptedException;

    /** Returns the origin's last answer. With a reader, that includes the refusals that apply to it. */
    Optional<HomeAnswers.Recalled> recall(ImageName name, Optional<HomeAnswers.Reader> reader);

    void receive(HomeAnswers.Notice notice);
}
