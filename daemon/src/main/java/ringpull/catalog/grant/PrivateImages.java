package ringpull.catalog.grant;

import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import ringpull.catalog.image.ManifestReader;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.PrivateNames;
import ringpull.core.blob.Repository;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Timeouts;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.MalformedManifest;
import ringpull.core.manifest.ManifestJson;
import ringpull.fetch.Blobs;

/**
 * Content that requires a client's credentials. It is downloaded once for all members, and {@link AccessGrants} decides who may read
 * it.
 */
public final class PrivateImages {
    private static final FoldedLog log = FoldedLog.of(PrivateImages.class);

    /** Each lookup keeps a manifest in memory, outside the memory budget of requests. */
    static final int LOOKUPS_MAX = 4;

    private final AccessGrants grants;
    private final PrivateNames names;
    private final Blobs blobs;
    private final Timeouts timeouts;
    private final Set<Lookup> lookups = new HashSet<>();

    private record Lookup(Credential credential, Digest manifest) {}

    public PrivateImages(AccessGrants grants, PrivateNames names, Blobs blobs, Timeouts timeouts) {
        this.grants = grants;
        this.names = names;
        this.blobs = blobs;
        this.timeouts = timeouts;
    }

    public AccessGrants grants() {
        return grants;
    }

    /** Makes the granted blob readable until the result is closed. */
    public GrantedBlob open(Grant grant) {
        return new GrantedBlob(grant, name(grant), blobs);
    }

    /** The internal name of the granted blob. */
    public Digest name(Grant grant) {
        return names.name(grant.from().wireHost(), grant.digest());
    }

    /**
     * Requests grants for a manifest's blobs before its client does, so that the client is answered sooner and its pull survives an
     * outage. Does not block. Does nothing if the same lookup, or too many others, are running.
     */
    public void lookAhead(Grant manifest) {
        Lookup lookup = new Lookup(Credential.of(manifest.from(), manifest.authorization()), manifest.digest());
        synchronized (lookups) {
            if (lookups.size() >= LOOKUPS_MAX || !lookups.add(lookup)) {
                return;
            }
        }
        Thread.ofVirtual().name("private-parts").start(() -> {
            try {
                ask(manifest);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            } finally {
                synchronized (lookups) {
                    lookups.remove(lookup);
                }
            }
        });
    }

    /** The number of running {@link #lookAhead} calls. */
    int lookups() {
        synchronized (lookups) {
            return lookups.size();
        }
    }

    private void ask(Grant manifest) throws InterruptedException {
        if (!(manifest.from() instanceof Repository repository)) {
            return;
        }
        for (ContentPart part : parts(manifest).toList()) {
            var _ = grants.ask(
                    repository, ContentKind.BLOB, part.digest().toString(), Optional.of(manifest.authorization()));
        }
    }

    private Stream<ContentPart> parts(Grant manifest) throws InterruptedException {
        Digest digest = manifest.digest();
        try (GrantedBlob granted = open(manifest)) {
            byte[] json = new ManifestReader(granted, timeouts).bytes(digest, manifest.from());
            return ManifestJson.parse(digest, ByteBuffer.wrap(json), "")
                            instanceof ManifestJson.Parsed.Manifest(ContentPart config, var layers)
                    ? Stream.concat(Stream.of(config), layers.stream())
                    : Stream.empty();
        } catch (PullFailed | MalformedManifest e) {
            log.info("cannot list the layers of {}: {}", manifest, e.toString());
            return Stream.empty();
        }
    }
}
