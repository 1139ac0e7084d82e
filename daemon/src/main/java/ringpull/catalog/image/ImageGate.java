package ringpull.catalog.image;

import java.util.Optional;
import ringpull.core.manifest.Platform;

/** Decides whether commands and prefetching may download an image. Blocks. */
public interface ImageGate {
    /** @param platform empty for all */
    void admit(Image image, Optional<Platform> platform) throws ImageFailed, InterruptedException;
}
