/** The model hub protocol, with Xet and Git LFS. */
@NullMarked
package ringpull.api.mirror.hub;

import org.jspecify.annotations.NullMarked;
