/** Google Cloud Storage: its listings, a host's default credentials, and the identities of Pods. */
@NullMarked
package ringpull.origin.google;

import org.jspecify.annotations.NullMarked;
