/** The sockets through which a Pod publishes the names of its namespace, and can do nothing else. */
@NullMarked
package ringpull.api.pod;

import org.jspecify.annotations.NullMarked;
