/** Builds the squashfs file of an image in the command's own process, from the layers that the daemon grants to it. */
@NullMarked
package ringpull.volume.squashfs;

import org.jspecify.annotations.NullMarked;
