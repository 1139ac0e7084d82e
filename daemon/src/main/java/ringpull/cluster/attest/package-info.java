/** What registries serve anonymously. Members share those answers, so that not every node asks about every layer. */
@NullMarked
package ringpull.cluster.attest;

import org.jspecify.annotations.NullMarked;
