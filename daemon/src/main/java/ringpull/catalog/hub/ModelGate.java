package ringpull.catalog.hub;

import java.util.Optional;

/** Decides which files of a model commands, volumes and prefetching get. Blocks. */
public interface ModelGate {
    ModelGate OPEN = (files, _) -> files;

    /** @param authorization the caller's header for the hub */
    ModelFiles admit(ModelFiles files, Optional<String> authorization) throws HubFailed, InterruptedException;
}
