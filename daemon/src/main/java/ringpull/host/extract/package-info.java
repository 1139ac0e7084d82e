/**
 * Extracts untrusted layers into folders that equal the snapshots of containerd's overlayfs snapshotter. {@link
 * ringpull.host.extract.Extractor} starts a confined process that parses the archives, and trusts nothing that this process names.
 *
 * <p>Paths in a layer need not be UTF-8. In this package, a string that holds one has a character for each byte.
 */
@NullMarked
package ringpull.host.extract;

import org.jspecify.annotations.NullMarked;
