/** Reading text files in any common encoding, writing files atomically, and explaining file errors. */
@NullMarked
package ringpull.core.files;

import org.jspecify.annotations.NullMarked;
