/** The daemon's side of unpacking: it downloads an image's layers, passes them to the unpacker, and reports what became of them. */
@NullMarked
package ringpull.jobs.unpack;

import org.jspecify.annotations.NullMarked;
