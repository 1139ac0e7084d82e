/**
 * Reads an image's layer as a verified tar stream. Several cores inflate one gzip layer, and another hashes it. Nothing here writes
 * a file: the caller decides what becomes of the bytes.
 */
@NullMarked
package ringpull.core.layer;

import org.jspecify.annotations.NullMarked;
