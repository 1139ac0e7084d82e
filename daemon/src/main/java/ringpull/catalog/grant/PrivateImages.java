package ringpull.catalog.grant;

import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import ringpull.catalog.image.ManifestReader;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.PrivateNames;
import ringpull.core.blob.Repository;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.MalformedManifest;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.manifest.Platform;
import ringpull.fetch.Blobs;

/**
 * Content that requires a client's credentials. It is downloaded once for all members, and {@link AccessGrants} decides who may read
 * it.
 */
public final class PrivateImages {
    private static final FoldedLog log = FoldedLog.of(PrivateImages.class);

    /** Each lookup keeps a manifest in memory, outside the memory budget of requests. */
    static final int LOOKUPS_MAX = 4;

    /** containerd downloads three layers at a time, and finds the connections for them open. */
    private static final int PARTS_AT_ONCE = 3;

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
        lookAhead(manifest, () -> true);
    }

    /**
     * The same for a client that has only resolved the manifest, which may be all that it wants. So this does nothing if the manifest would
     * have to come from the registry, or if this node has it from an earlier pull.
     */
    public void lookAheadIfShared(Grant manifest) {
        lookAhead(manifest, () -> !blobs.isStored(name(manifest)) && blobs.isHeld(name(manifest)));
    }

    private void lookAhead(Grant manifest, BooleanSupplier isUseful) {
        Lookup lookup = new Lookup(Credential.of(manifest.from(), manifest.authorization()), manifest.digest());
        synchronized (lookups) {
            if (lookups.size() >= LOOKUPS_MAX || !lookups.add(lookup)) {
                return;
            }
        }
        Thread.ofVirtual().name("private-parts").start(() -> {
            try {
                if (isUseful.getAsBoolean()) {
                    ask(manifest, true);
                }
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

    /** An index leads to this platform's manifest, if the ring has that. */
    private void ask(Grant manifest, boolean mayBeIndex) throws InterruptedException {
        if (!(manifest.from() instanceof Repository repository)) {
            return;
        }
        Optional<String> authorization = Optional.of(manifest.authorization());
        ManifestJson.Parsed parsed = parse(manifest).orElse(null);
        if (parsed instanceof ManifestJson.Parsed.Manifest(ContentPart config, var layers)) {
            var _ = Tasks.inParallel(
                    "private-part",
                    PARTS_AT_ONCE,
                    Stream.concat(Stream.of(config), layers.stream()).toList(),
                    part -> () -> grants.ask(
                            repository, ContentKind.BLOB, part.digest().toString(), authorization));
        } else if (mayBeIndex && parsed instanceof ManifestJson.Parsed.Index(var children)) {
            Optional<Digest> child = children.stream()
                    .filter(entry -> entry.platform() != null
                            && Platform.host().rank(entry.platform()).isPresent())
                    .findFirst()
                    .map(ManifestJson.Child::digest)
                    .filter(digest -> blobs.isHeld(names.name(repository.wireHost(), digest)));
            if (child.isPresent()
                    && grants.ask(repository, ContentKind.MANIFEST, child.get().toString(), authorization)
                            instanceof AccessGrants.Answer.Granted(Grant granted)) {
                ask(granted, false);
            }
        }
    }

    private Optional<ManifestJson.Parsed> parse(Grant manifest) throws InterruptedException {
        Digest digest = manifest.digest();
        try (GrantedBlob granted = open(manifest)) {
            byte[] json = new ManifestReader(granted, timeouts).bytes(digest, manifest.from());
            return Optional.of(ManifestJson.parse(digest, ByteBuffer.wrap(json), ""));
        } catch (PullFailed | MalformedManifest e) {
            log.info("cannot list the layers of {}: {}", manifest, e.toString());
            return Optional.empty();
        }
    }
}
