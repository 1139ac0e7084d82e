/**
 * Value types for blobs (digests, chunks, ladders) and their verification. Only this package can create a
 * {@link ringpull.blob.ProvenBlob}. Imports only {@code hash}.
 */
@NullMarked
package ringpull.blob;

import org.jspecify.annotations.NullMarked;
