/**
 * Reads an image's layer as a verified tar stream. Restart points let all cores inflate and hash one gzip layer. Nothing here writes
 * a file: the caller decides what becomes of the bytes.
 */
@NullMarked
package ringpull.core.layer;

import org.jspecify.annotations.NullMarked;
