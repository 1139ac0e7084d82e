/**
 * The configuration as records, its defaults, and a reader whose errors name the file, the line and the closest known
 * key.
 */
@NullMarked
package ringpull.core.config;

import org.jspecify.annotations.NullMarked;
