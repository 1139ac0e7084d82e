/**
 * The unpacker: a root service that commits extracted layers as containerd's snapshots, and its client. It parses no archive, and
 * trusts nothing that the daemon sends: the name of each snapshot follows from diffIDs that have matched.
 */
@NullMarked
package ringpull.host.unpack;

import org.jspecify.annotations.NullMarked;
