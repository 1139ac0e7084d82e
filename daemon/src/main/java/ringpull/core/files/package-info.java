/** Text files as people and programs save them, and what is wrong with a file, in words. */
@NullMarked
package ringpull.core.files;

import org.jspecify.annotations.NullMarked;
