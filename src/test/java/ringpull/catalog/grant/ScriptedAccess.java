package ringpull.catalog.grant;

import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import ringpull.catalog.tag.LocalTags;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.PrivateNames;
import ringpull.core.blob.Repository;
import ringpull.core.limits.Timeouts;
import ringpull.fetch.Blobs;
import ringpull.origin.ClientAccess;
import ringpull.origin.ClientLogins;
import ringpull.origin.Origin.TagAnswer;
import ringpull.origin.OriginException;

/** A registry that tells those who show a token that it accepts what it has in a repository. */
public class ScriptedAccess implements ClientAccess {
    /** Names the private blobs of {@link #images}. */
    public static final PrivateNames NAMES = new PrivateNames(new byte[PrivateNames.KEY_BYTES]);

    public final Set<String> accepted = new HashSet<>();
    public final Map<String, TagAnswer> contents = new HashMap<>();
    public final List<String> asked = new ArrayList<>();
    public Optional<String> challenge = Optional.empty();
    public boolean silent;

    @SuppressWarnings("this-escape") // Grants only stores it
    public final AccessGrants grants = new AccessGrants(
            this,
            new ClientLogins(InstantSource.system()),
            LocalTags.access(InstantSource.system()),
            InstantSource.system(),
            Timeouts.STRETCHED);

    /** The repository has this under this reference. */
    public void put(Repository repository, String reference, TagAnswer content) {
        contents.put(repository + " " + reference, content);
    }

    /** As a mirror uses them. */
    public PrivateImages images(Blobs blobs) {
        return new PrivateImages(grants, NAMES, blobs, Timeouts.STRETCHED);
    }

    @Override
    public synchronized Optional<String> challenge(Repository repository, String reference) {
        asked.add("challenge " + repository.path());
        return challenge;
    }

    @Override
    public boolean hasLogins(Repository repository) {
        return challenge.isPresent();
    }

    @Override
    public synchronized TagAnswer find(Repository repository, ContentKind kind, String reference, String authorization)
            throws OriginException {
        asked.add(repository.path() + " " + reference);
        if (silent) {
            throw new OriginException.Unreachable("no answer");
        }
        if (!accepted.contains(authorization)) {
            throw new OriginException.Denied("401");
        }
        TagAnswer content = contents.get(repository + " " + reference);
        if (content == null) {
            throw new OriginException.NotFound("404");
        }
        return content;
    }
}
