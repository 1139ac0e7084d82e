/** Downloads files from web servers by URL. */
@NullMarked
package ringpull.origin.url;

import org.jspecify.annotations.NullMarked;
