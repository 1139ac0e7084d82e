/** What we know of containerd on this host, and the files that point it and podman at the mirror. */
@NullMarked
package ringpull.host.containerd;

import org.jspecify.annotations.NullMarked;
