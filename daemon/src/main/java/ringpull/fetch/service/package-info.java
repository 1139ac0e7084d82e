/** Answers each request for a blob from the store, from a shared download, or past the store. */
@NullMarked
package ringpull.fetch.service;

import org.jspecify.annotations.NullMarked;
