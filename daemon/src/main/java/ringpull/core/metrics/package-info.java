/** What the daemon counts, and the page that shows it. */
@NullMarked
package ringpull.core.metrics;

import org.jspecify.annotations.NullMarked;
