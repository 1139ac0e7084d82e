/** HTTP for all origins: connections, redirects, ranges, retries, and restrictions on destinations. */
@NullMarked
package ringpull.origin.http;

import org.jspecify.annotations.NullMarked;
