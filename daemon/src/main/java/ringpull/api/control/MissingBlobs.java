package ringpull.api.control;

import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import ringpull.catalog.resolve.Resolved;
import ringpull.core.blob.Digest;
import ringpull.core.manifest.ContentPart;
import ringpull.origin.OriginException;
import ringpull.origin.url.WebFile;

/** Says whether a queued call would download anything if it began now. Used by one thread. */
final class MissingBlobs implements BooleanSupplier {
    private static final List<Digest> UNKNOWN = List.of(ContentPart.UNKNOWN_DIGEST);

    private final ControlServer.Sources sources;
    private final Optional<Granted.Name> name;
    private @Nullable List<Digest> blobs;

    /** @param name what the call fetches; empty for any other call, which always waits */
    MissingBlobs(ControlServer.Sources sources, Optional<Granted.Name> name) {
        this.sources = sources;
        this.name = name;
    }

    @Override
    public boolean getAsBoolean() {
        if (blobs == null) {
            blobs = name.map(this::blobsOf).orElse(UNKNOWN);
        }
        return blobs.stream().anyMatch(blob -> sources.store().summary(blob).isEmpty());
    }

    private List<Digest> blobsOf(Granted.Name wanted) {
        if (wanted.resolved() instanceof Resolved.Web(WebFile file)) {
            // Asking fixes the file's version before the wait. kubelet retries if that has changed, but a command
            // fails.
            return wanted.request().hasTenantDockerConfig()
                    ? blobOf(file, wanted.request().getDigest())
                    : UNKNOWN;
        }
        return wanted.resolved().blobs().keySet().stream()
                .filter(part -> part.sizeBytes() > 0)
                .map(ContentPart::digest)
                .toList();
    }

    private List<Digest> blobOf(WebFile file, String given) {
        try {
            return sources.urls()
                    .expected(file, Digest.tryParse(given))
                    .map(List::of)
                    .orElse(UNKNOWN);
        } catch (OriginException e) {
            return UNKNOWN; // the download reports it
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return UNKNOWN;
        }
    }
}
