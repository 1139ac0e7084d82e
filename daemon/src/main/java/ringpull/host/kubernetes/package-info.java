/** The Kubernetes API: watching this node for a cordon, and removing the startup taint of new nodes. */
@NullMarked
package ringpull.host.kubernetes;

import org.jspecify.annotations.NullMarked;
