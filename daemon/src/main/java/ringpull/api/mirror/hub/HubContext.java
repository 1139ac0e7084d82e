package ringpull.api.mirror.hub;

import java.util.Optional;
import java.util.function.LongSupplier;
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
 */
public record HubContext(
        HubGrants grants,
        PrivateImages privateImages,
        Arrivals names,
        Optional<ModelSignatures> signatures,
        LongSupplier storeLimitBytes,
        Optional<PublishedModels> published,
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
                new XorbKeys(),
                new EarlierResponses());
    }

    /** The same, with the published names that stand in for models. */
    public HubContext serving(PublishedModels models) {
        Optional<PublishedModels> listed = models.isEmpty() ? Optional.empty() : Optional.of(models);
        return new HubContext(grants, privateImages, names, signatures, storeLimitBytes, listed, xorbKeys, earlier);
    }
}
