/** The SHA-256 compression function, from libringpull or in Java. Depends on no other Ringpull package. */
@NullMarked
package ringpull.core.hash;

import org.jspecify.annotations.NullMarked;
