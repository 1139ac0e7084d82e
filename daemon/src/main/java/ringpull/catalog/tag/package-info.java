/** Resolves images' names on each node and the hub's paths at their homes, and records the origin's answers and refusals for use during outages. */
@NullMarked
package ringpull.catalog.tag;

import org.jspecify.annotations.NullMarked;
