package ringpull.api.mirror.hub;

import java.util.Optional;
import java.util.function.LongSupplier;
import ringpull.api.early.EarlyMounts;
import ringpull.catalog.grant.HubGrants;
import ringpull.catalog.grant.PrivateImages;
import ringpull.catalog.name.Arrivals;
import ringpull.catalog.resolve.PublishedModels;
import ringpull.catalog.signature.ModelSignatures;

/**
 * The services that the model hub protocol uses.
 *
 * @param storeLimitBytes the current size limit of the store, less what is pinned for longer than a command
 * @param published empty if the configuration lists no name
 * @param mounts empty if this mirror has no endpoints for mounts
 */
public record HubContext(
        HubGrants grants,
        PrivateImages privateImages,
        Arrivals names,
        Optional<ModelSignatures> signatures,
        LongSupplier storeLimitBytes,
        Optional<PublishedModels> published,
        Optional<EarlyMounts> mounts,
        XorbKeys xorbKeys,
        EarlierResponses earlier) {
    public HubContext(
            HubGrants grants,
            PrivateImages privateImages,
            Arrivals names,
            Optional<ModelSignatures> signatures,
            LongSupplier storeLimitBytes) {
        this(
                grants,
                privateImages,
                names,
                signatures,
                storeLimitBytes,
                Optional.empty(),
                Optional.empty(),
                new XorbKeys(),
                new EarlierResponses());
    }

    /** The same, with the published names that stand in for models, and the endpoints of early mounts. */
    public HubContext serving(PublishedModels models, EarlyMounts early) {
        Optional<PublishedModels> listed = models.isEmpty() ? Optional.empty() : Optional.of(models);
        return new HubContext(
                grants,
                privateImages,
                names,
                signatures,
                storeLimitBytes,
                listed,
                Optional.of(early),
                xorbKeys,
                earlier);
    }
}
