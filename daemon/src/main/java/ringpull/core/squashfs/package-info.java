/**
 * Turns the entries of an image's layers into the tree that {@code enroot import} makes, and that tree into the tables of a squashfs
 * file. The caller places the data of the files.
 */
@NullMarked
package ringpull.core.squashfs;

import org.jspecify.annotations.NullMarked;
