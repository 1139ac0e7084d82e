/**
 * Limits on the daemon's resources: bandwidth ([limits] in the configuration), connections, memory, caches, log lines and threads.
 */
@NullMarked
package ringpull.core.limits;

import org.jspecify.annotations.NullMarked;
