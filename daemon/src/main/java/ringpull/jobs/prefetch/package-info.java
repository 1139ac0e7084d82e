/** Brings images and models to this node before anybody asks for them. */
@NullMarked
package ringpull.jobs.prefetch;

import org.jspecify.annotations.NullMarked;
