/** Azure Blob Storage: its listings, a host's credentials, and the identities of Pods. */
@NullMarked
package ringpull.origin.azure;

import org.jspecify.annotations.NullMarked;
