/** Determines who is at fault for wrong data: signed statements, evidence, rulings and quarantine. */
@NullMarked
package ringpull.cluster.blame;

import org.jspecify.annotations.NullMarked;
