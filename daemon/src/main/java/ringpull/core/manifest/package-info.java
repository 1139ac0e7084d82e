/** Reads manifests and indexes of images: what they name, for which platform, and of which media type they are. */
@NullMarked
package ringpull.core.manifest;

import org.jspecify.annotations.NullMarked;
