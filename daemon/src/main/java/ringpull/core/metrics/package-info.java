/** The daemon's metrics and its list of problems, and the HTTP server for /metrics and /readyz. */
@NullMarked
package ringpull.core.metrics;

import org.jspecify.annotations.NullMarked;
