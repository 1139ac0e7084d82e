/** Lists the blobs of images and downloads them to this node. */
@NullMarked
package ringpull.catalog.image;

import org.jspecify.annotations.NullMarked;
