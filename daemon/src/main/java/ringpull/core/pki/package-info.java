/** Creates a certificate authority and members' certificates, and reports what a certificate contains. */
@NullMarked
package ringpull.core.pki;

import org.jspecify.annotations.NullMarked;
