package ringpull.fetch.source;

import java.util.Set;
import ringpull.core.blob.Digest;

/**
 * A layer that a manifest describes as zstd:chunked.
 *
 * @param layersOfImage all layers of that manifest
 */
public record ChunkedLayer(long sizeBytes, Set<Digest> layersOfImage) {}
