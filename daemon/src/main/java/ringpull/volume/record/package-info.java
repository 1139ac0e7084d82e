/** What {@code pull --to} remembers about a folder: its version, the files that it wrote, and their digests. */
@NullMarked
package ringpull.volume.record;

import org.jspecify.annotations.NullMarked;
