package ringpull.catalog.publish;

import java.util.List;
import ringpull.catalog.publish.keep.NameSite.Copied;
import ringpull.catalog.publish.keep.NameSite.CopyOrder;
import ringpull.cluster.ring.Member;
import ringpull.store.NamedContent;

/** Has members download and pin a version. See the methods with the same names in {@link ringpull.catalog.publish.keep.NameSite}. */
public interface VersionCopier {
    List<Member> takers(String name);

    Copied copy(NamedContent content, CopyOrder order, List<Member> takers, int count) throws InterruptedException;

    /** Fails unless this node can make so many copies, including its own. */
    void checkCopies(String name, int copies);
}
