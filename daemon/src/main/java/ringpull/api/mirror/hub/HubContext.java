package ringpull.api.mirror.hub;

import java.util.Optional;
import java.util.function.LongSupplier;
import ringpull.catalog.grant.HubGrants;
import ringpull.catalog.grant.PrivateImages;
import ringpull.catalog.name.Arrivals;
import ringpull.catalog.signature.ModelSignatures;

/**
 * The services that the model hub protocol uses.
 *
 * @param storeLimitBytes the current size limit of the store, less what is pinned for longer than a command
 */
public record HubContext(
        HubGrants grants,
        PrivateImages privateImages,
        Arrivals names,
        Optional<ModelSignatures> signatures,
        LongSupplier storeLimitBytes,
        XorbKeys xorbKeys,
        EarlierResponses earlier) {
    public HubContext(
            HubGrants grants,
            PrivateImages privateImages,
            Arrivals names,
            Optional<ModelSignatures> signatures,
            LongSupplier storeLimitBytes) {
        this(grants, privateImages, names, signatures, storeLimitBytes, new XorbKeys(), new EarlierResponses());
    }
}
