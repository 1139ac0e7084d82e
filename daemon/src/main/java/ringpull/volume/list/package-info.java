/** The formats that list the files of an artifact or an added tree, and the reading of such a tree. */
@NullMarked
package ringpull.volume.list;

import org.jspecify.annotations.NullMarked;
