/** Reads mounted files ahead, and gives back the page cache that the daemon has filled. */
@NullMarked
package ringpull.jobs.pages;

import org.jspecify.annotations.NullMarked;
