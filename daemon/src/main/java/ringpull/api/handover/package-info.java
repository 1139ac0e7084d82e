/** Copies content to other members, for a drain, a cordon or {@code add --copies}, and receives such copies. */
@NullMarked
package ringpull.api.handover;

import org.jspecify.annotations.NullMarked;
