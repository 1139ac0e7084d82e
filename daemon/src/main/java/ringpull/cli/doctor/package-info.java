/** Diagnoses problems on this host that prevent configured features from working, and suggests fixes. */
@NullMarked
package ringpull.cli.doctor;

import org.jspecify.annotations.NullMarked;
