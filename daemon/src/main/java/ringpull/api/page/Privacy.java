package ringpull.api.page;

import ringpull.catalog.name.Holdings;
import ringpull.catalog.tag.RepositoryAccess;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.PrivateSource;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.origin.hub.HubScope;
import ringpull.store.NamedContent;

/** Decides which names the page must not show to anybody. */
final class Privacy {

    private final RepositoryAccess access;

    Privacy(RepositoryAccess access) {
        this.access = access;
    }

    /** Whether the origin serves this place only to clients that log in. */
    boolean isPrivate(Source source) {
        return switch (source) {
            case Repository repository -> isRefused(repository);
            case Source.Hub file ->
                HubScope.ofFile(file).filter(this::isRefused).isPresent();
            case Source.Url _, Source.RingOnly _ -> false;
            case PrivateSource _, Grant _ -> true;
        };
    }

    private boolean isRefused(Source scope) {
        return access.status(scope).isRefusal();
    }

    /** A private image may have only public blobs left, such as its base layer. So the origin's answer counts too. */
    boolean isPrivate(Holdings.Entry entry) {
        return entry.digests().anyMatch(Digest::isPrivate)
                || entry.content().parts().stream()
                        .map(NamedContent.Part::source)
                        .distinct()
                        .flatMap(source -> Source.ofWire(source).stream())
                        .anyMatch(this::isPrivate);
    }
}
