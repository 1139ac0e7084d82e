/** The services behind {@code ls}, {@code rm}, {@code pin} and {@code unpin}, for the command line and for other members. */
@NullMarked
package ringpull.api.admin;

import org.jspecify.annotations.NullMarked;
