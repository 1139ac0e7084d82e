/** Decides which client may read which content, and shares private content between members. */
@NullMarked
package ringpull.catalog.grant;

import org.jspecify.annotations.NullMarked;
