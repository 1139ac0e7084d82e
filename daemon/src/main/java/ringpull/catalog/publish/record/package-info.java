/** The record of a published name: its value, how two of them merge, its form in messages, and its file. */
@NullMarked
package ringpull.catalog.publish.record;

import org.jspecify.annotations.NullMarked;
