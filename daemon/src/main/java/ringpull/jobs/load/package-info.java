/** Limits the load that this node puts on its host: rates by time of day, pausing, and backing off under pressure. */
@NullMarked
package ringpull.jobs.load;

import org.jspecify.annotations.NullMarked;
