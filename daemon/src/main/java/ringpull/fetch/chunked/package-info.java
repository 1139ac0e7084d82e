/** Rebuilds zstd:chunked layers from the compressed pieces of older layers, plus ranges from the registry. */
@NullMarked
package ringpull.fetch.chunked;

import org.jspecify.annotations.NullMarked;
