/** What a daemon may take: bytes per second, as the configuration's table [limits] sets them, log lines, heap and threads. */
@NullMarked
package ringpull.core.limits;

import org.jspecify.annotations.NullMarked;
