/** The configuration files that point containerd, Podman and the lazy snapshotters at the mirror. */
@NullMarked
package ringpull.host.setup;

import org.jspecify.annotations.NullMarked;
