package ringpull.volume.pull;

import ringpull.api.client.CommandFailed;

/** Lists a source again after its files were read. They are one version only if the listing is still the same. */
public interface ListingCheck {
    /** Fails if a file was added, removed or changed. */
    void run() throws CommandFailed;
}
