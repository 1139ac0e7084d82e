/** Chooses the provider of a bucket. */
@NullMarked
package ringpull.origin.cloud;

import org.jspecify.annotations.NullMarked;
