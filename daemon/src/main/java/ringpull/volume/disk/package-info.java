/** Creates files safely in a folder that several commands share: locks, unnamed files, free space and syncs. */
@NullMarked
package ringpull.volume.disk;

import org.jspecify.annotations.NullMarked;
