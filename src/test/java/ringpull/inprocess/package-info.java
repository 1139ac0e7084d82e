/**
 * Whole rings in one process: real daemons with real sockets and short timeouts, and a registry in memory. These tests
 * need no root, no child process and no other program.
 */
@NullMarked
package ringpull.inprocess;

import org.jspecify.annotations.NullMarked;
