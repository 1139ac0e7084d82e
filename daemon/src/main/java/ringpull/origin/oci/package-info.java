/** The client for OCI registries: their API, authentication and credentials. */
@NullMarked
package ringpull.origin.oci;

import org.jspecify.annotations.NullMarked;
