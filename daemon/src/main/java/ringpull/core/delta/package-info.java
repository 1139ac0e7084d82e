/** The difference between two versions of a file: XOR, compressed with zstd. */
@NullMarked
package ringpull.core.delta;

import org.jspecify.annotations.NullMarked;
