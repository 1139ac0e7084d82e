/** What callers use to get a blob: the request, the ways in which it is delivered, and a running download. */
@NullMarked
package ringpull.fetch;

import org.jspecify.annotations.NullMarked;
