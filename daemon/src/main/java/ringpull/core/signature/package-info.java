/** The signature formats of cosign and OpenSSF Model Signing, and their verification against a policy. Nothing here uses the network. */
@NullMarked
package ringpull.core.signature;

import org.jspecify.annotations.NullMarked;
