/**
 * Value types for blobs (digests, chunks, ladders) and their verification. Only this package can create a
 * {@link ringpull.core.blob.VerifiedBlob}. Imports only {@code hash}.
 */
@NullMarked
package ringpull.core.blob;

import org.jspecify.annotations.NullMarked;
