/** Parses image manifests and indexes: their blobs, platforms and media types. */
@NullMarked
package ringpull.core.manifest;

import org.jspecify.annotations.NullMarked;
