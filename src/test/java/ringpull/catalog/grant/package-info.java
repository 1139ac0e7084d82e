@NullMarked
package ringpull.catalog.grant;

import org.jspecify.annotations.NullMarked;
