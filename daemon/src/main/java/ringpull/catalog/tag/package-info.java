/** Resolves tags once for all members, and records the origin's answers and refusals for use during outages. */
@NullMarked
package ringpull.catalog.tag;

import org.jspecify.annotations.NullMarked;
