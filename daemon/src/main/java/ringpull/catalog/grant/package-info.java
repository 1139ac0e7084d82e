/** What registries give to single clients only, and how it travels all the same. */
@NullMarked
package ringpull.catalog.grant;

import org.jspecify.annotations.NullMarked;
