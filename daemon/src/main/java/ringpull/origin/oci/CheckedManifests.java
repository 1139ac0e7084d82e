package ringpull.origin.oci;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.limits.Caches;
import ringpull.origin.Origin.TagAnswer;
import ringpull.origin.OriginException;
import ringpull.origin.http.HttpContent;
import ringpull.origin.http.InMemoryStream;
import ringpull.origin.oci.RegistryClient.ManifestAnswer;

/**
 * Keeps the manifest that the check of a client's access has received, so that its download needs no second request. Only the same
 * credentials get it, and only once. Thread-safe.
 */
final class CheckedManifests {
    private static final int MANIFESTS_MAX = 64;
    private static final int BYTES_MAX = 64 << 10;
    private static final Duration LASTS = Duration.ofSeconds(10);

    private final Map<Key, InMemoryStream> kept;

    private record Key(Repository repository, Digest manifest, Digest client) {
        Key(Repository repository, Digest manifest, String authorization) {
            this(repository, manifest, Digest.of(authorization.getBytes(StandardCharsets.UTF_8)));
        }
    }

    CheckedManifests(InstantSource clock) {
        kept = Caches.map(MANIFESTS_MAX, LASTS, clock);
    }

    /** Sends the GET of a check. */
    TagAnswer check(HttpContent.Get manifest, Repository repository, String authorization, String site)
            throws OriginException, InterruptedException {
        ManifestAnswer read = RegistryClient.read(manifest);
        TagAnswer answer = RegistryClient.hashed(read);
        if (read.bytes().length <= BYTES_MAX && Digest.of(read.bytes()).equals(answer.digest())) {
            kept.put(
                    new Key(repository, answer.digest(), authorization),
                    new InMemoryStream(site, read.reached().authentic(), read.mediaType(), read.bytes(), 0));
        }
        return answer;
    }

    /** Empty unless the download begins at the first byte. */
    Optional<InMemoryStream> take(Repository repository, Digest digest, long offset, String authorization) {
        return offset == 0
                ? Optional.ofNullable(kept.remove(new Key(repository, digest, authorization)))
                : Optional.empty();
    }
}
