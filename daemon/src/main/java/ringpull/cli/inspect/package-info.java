/** The commands that only report: status, members, holders, trace and ring. */
@NullMarked
package ringpull.cli.inspect;

import org.jspecify.annotations.NullMarked;
