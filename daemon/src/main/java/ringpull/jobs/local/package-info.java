/** Shares files of this host as blobs: {@code ringpull add} and libraries. */
@NullMarked
package ringpull.jobs.local;

import org.jspecify.annotations.NullMarked;
