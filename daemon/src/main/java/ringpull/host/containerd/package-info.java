/** Access to this host's containerd, and the configuration files that point it and other clients at the mirror. */
@NullMarked
package ringpull.host.containerd;

import org.jspecify.annotations.NullMarked;
