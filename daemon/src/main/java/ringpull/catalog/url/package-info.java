/** Resolves URLs to blobs. If a file's digest is unknown, one member downloads the file and announces the digest. */
@NullMarked
package ringpull.catalog.url;

import org.jspecify.annotations.NullMarked;
