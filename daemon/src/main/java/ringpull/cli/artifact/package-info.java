/** Files of OCI artifacts, such as models, out of this node's store into a folder. */
@NullMarked
package ringpull.cli.artifact;

import org.jspecify.annotations.NullMarked;
