/** The importer for pyxis: enroot's names and credentials, and the cache of squashfs files. It runs as the job's user. */
@NullMarked
package ringpull.volume.importer;

import org.jspecify.annotations.NullMarked;
