/** What the daemon knows of mounts that were made before their download. The control socket writes it, and the hub's endpoint reads it. */
@NullMarked
package ringpull.api.early;

import org.jspecify.annotations.NullMarked;
