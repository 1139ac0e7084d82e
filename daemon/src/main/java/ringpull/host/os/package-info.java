/**
 * Linux features that the JDK lacks: libc calls through jnr-ffi, systemd notification, host addresses and the owners of
 * ports.
 */
@NullMarked
package ringpull.host.os;

import org.jspecify.annotations.NullMarked;
