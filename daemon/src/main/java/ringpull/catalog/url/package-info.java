/** Which blob lies behind a URL: one member reads a file whose digest nobody knows, and tells the ring. */
@NullMarked
package ringpull.catalog.url;

import org.jspecify.annotations.NullMarked;
