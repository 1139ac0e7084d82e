/**
 * Transfers chunks over RDMA, using DiSNI's verbs and connection classes on top of this project's libdisni. The holder
 * copies pieces into its registered staging memory and offers them. The reader reads them with RDMA READs into its own
 * receive memory (called {@code landing} in the code). Neither end initiates a write to the other's memory.
 */
@NullMarked
package ringpull.transport.rdma;

import org.jspecify.annotations.NullMarked;
