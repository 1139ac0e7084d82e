/** The commands that control a running daemon: reload, pause, drain and resume. */
@NullMarked
package ringpull.cli.maintain;

import org.jspecify.annotations.NullMarked;
