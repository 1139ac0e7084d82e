/**
 * The root helper, which performs privileged operations for the daemon: its server, client and request protocol, and
 * its access to the kernel's NVMe configuration.
 */
@NullMarked
package ringpull.host.helper;

import org.jspecify.annotations.NullMarked;
