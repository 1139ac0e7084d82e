/**
 * Sessions authorize one member to read another member's blobs without TLS, over any transport. Each is a secret shared
 * by the two members, and does not survive a restart.
 */
@NullMarked
package ringpull.transport.session;

import org.jspecify.annotations.NullMarked;
