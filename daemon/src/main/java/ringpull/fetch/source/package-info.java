/** Chooses the holders and origins of a blob, and checks the sizes that they report. */
@NullMarked
package ringpull.fetch.source;

import org.jspecify.annotations.NullMarked;
