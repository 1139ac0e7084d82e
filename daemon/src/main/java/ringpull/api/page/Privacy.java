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
import ringpull.store.StoredBlob;

/**
 * Decides what the page must not show or search: all content that is not public at its origin. The mirror serves added files to anybody
 * who knows their digest, so a visitor must not learn or confirm any part of it.
 */
final class Privacy {
    private final StatusPage.Sources sources;

    Privacy(StatusPage.Sources sources) {
        this.sources = sources;
    }

    /** A URL counts as private, because its record does not say whether it had a signature or a password. */
    boolean isPrivate(Source source) {
        RepositoryAccess access = sources.access();
        return switch (source) {
            case Repository repository ->
                access.status(repository) != RepositoryAccess.Status.ALLOWED
                        || sources.hasCredentials().test(repository);
            case Source.Hub file ->
                HubScope.ofFile(file)
                        .filter(scope -> access.status(scope).isRefusal())
                        .isPresent();
            case Source.Url _, Source.RingOnly _, PrivateSource _, Grant _ -> true;
        };
    }

    /** A private image may have only public blobs left, such as its base layer. So the origin's answer counts too. */
    boolean isPrivate(Holdings.Entry entry) {
        NamedContent content = entry.content();
        return switch (content.kind()) {
            case FILES, URL, HIDDEN -> true;
            case IMAGE -> isImported(content) || needsLogin(entry);
            case MODEL -> needsLogin(entry);
        };
    }

    /** An imported image has the name of a registry that may never have had it. */
    private boolean isImported(NamedContent image) {
        return Digest.tryParse(image.version())
                .flatMap(sources.store()::find)
                .filter(manifest -> manifest.sources().contains(StoredBlob.ADDED))
                .isPresent();
    }

    private boolean needsLogin(Holdings.Entry entry) {
        return entry.digests().anyMatch(Digest::isPrivate)
                || entry.content().parts().stream()
                        .map(NamedContent.Part::source)
                        .distinct()
                        .flatMap(source -> Source.ofWire(source).stream())
                        .anyMatch(this::isPrivate);
    }
}
