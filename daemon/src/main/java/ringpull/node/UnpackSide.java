package ringpull.node;

import java.util.Optional;
import java.util.function.Supplier;
import ringpull.api.control.ConnectionPins;
import ringpull.api.control.PointsCalls;
import ringpull.catalog.signature.Signatures;
import ringpull.core.blob.PrivateNames;
import ringpull.core.config.Config;
import ringpull.core.config.PrefetchConfig;
import ringpull.core.limits.Background;
import ringpull.core.metrics.ProblemList;
import ringpull.fetch.points.SharedPoints;
import ringpull.host.containerd.ImageImport;
import ringpull.jobs.unpack.HeldPulls;
import ringpull.jobs.unpack.KeptImages;
import ringpull.jobs.unpack.UnpackService;
import ringpull.jobs.unpack.Unpacking;

/** Wires the unpacking of images to the mirror, the control socket and the pins. */
final class UnpackSide {
    final Optional<HeldPulls> pulls;
    final UnpackService service;
    final PointsCalls points;
    final Unpacking unpacking;
    final KeptImages kept;

    UnpackSide(NodeContext node, FetchSide fetching, PrivateNames privateNames, Background background) {
        Config config = node.config();
        SharedPoints shared =
                new SharedPoints(fetching.fetcher, node.store(), fetching.records, privateNames, node.timeouts());
        points = new PointsCalls(shared, config.node().state());
        Unpacking.Services services = new Unpacking.Services(
                config.unpack().socket(),
                config.unpack().minBytes(),
                node.store(),
                fetching.blobs,
                fetching.pulls,
                fetching.privateImages,
                fetching.signatures.map(Signatures::images),
                shared,
                node.timeouts());
        unpacking = new Unpacking(services, node.journal(), node.meters());
        pulls = config.unpack().pulls() ? Optional.of(unpacking.pulls()) : Optional.empty();
        String namespace = config.containerd().namespaces().stream().findFirst().orElse(ImageImport.KUBELET);
        Supplier<PrefetchConfig> prefetch =
                () -> node.live().of(LiveConfig.Part.PREFETCH).prefetch();
        kept = node.parts().add("unpacked images", new KeptImages(unpacking, namespace, prefetch, background));
        service = new UnpackService(unpacking, kept, ConnectionPins::permit);
        node.meters().problems().watch(ProblemList.Kind.CLIENT, unpacking::problems);
        node.meters().problems().watch(ProblemList.Kind.PREFETCH, kept::problems);
    }
}
