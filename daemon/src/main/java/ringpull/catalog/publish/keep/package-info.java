/**
 * Decides whether a node may answer for a published name, and keeps the name's copies. It reaches the ring, the disk and the clock only
 * through {@link ringpull.catalog.publish.keep.NameSite}, so that a simulation can run it. See docs/design/membership.md#published-names.
 */
@NullMarked
package ringpull.catalog.publish.keep;

import org.jspecify.annotations.NullMarked;
