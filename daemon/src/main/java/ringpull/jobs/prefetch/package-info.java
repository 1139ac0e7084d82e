/** Downloads the configured images and models before any client requests them. */
@NullMarked
package ringpull.jobs.prefetch;

import org.jspecify.annotations.NullMarked;
