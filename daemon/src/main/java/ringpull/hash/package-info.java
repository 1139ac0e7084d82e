/** The SHA-256 compression function, from libringpull or in Java. Depends on no other Ringpull package. */
@NullMarked
package ringpull.hash;

import org.jspecify.annotations.NullMarked;
