/** Writes the files of a list into a folder: in place, as an update, as a new version behind a link, or as hard links. */
@NullMarked
package ringpull.volume.folder;

import org.jspecify.annotations.NullMarked;
