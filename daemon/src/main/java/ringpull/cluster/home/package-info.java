/** The requests that a home answers in one message: tags, manifests, small blobs, ranges, and who downloads a URL first. */
@NullMarked
package ringpull.cluster.home;

import org.jspecify.annotations.NullMarked;
