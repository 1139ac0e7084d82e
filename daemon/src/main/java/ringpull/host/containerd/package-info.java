/** Access to this host's containerd: its content store, its images and its partial downloads. */
@NullMarked
package ringpull.host.containerd;

import org.jspecify.annotations.NullMarked;
