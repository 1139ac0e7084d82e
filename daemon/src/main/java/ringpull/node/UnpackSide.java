package ringpull.node;

import java.util.Optional;
import java.util.function.Supplier;
import ringpull.api.control.ConnectionPins;
import ringpull.catalog.signature.Signatures;
import ringpull.core.config.Config;
import ringpull.core.config.PrefetchConfig;
import ringpull.core.limits.Background;
import ringpull.core.metrics.ProblemList;
import ringpull.host.containerd.ImageImport;
import ringpull.jobs.unpack.HeldPulls;
import ringpull.jobs.unpack.KeptImages;
import ringpull.jobs.unpack.MissingContent;
import ringpull.jobs.unpack.UnpackService;
import ringpull.jobs.unpack.Unpacking;

/** Wires the unpacking of images to the mirror, the control socket and the pins. */
final class UnpackSide {
    final Optional<HeldPulls> pulls;
    final UnpackService service;

    final Unpacking unpacking;
    final KeptImages kept;

    UnpackSide(NodeContext node, FetchSide fetching, Background background) {
        Config config = node.config();

        Unpacking.Services services = new Unpacking.Services(
                config.unpack().socket(),
                config.unpack().minBytes(),
                node.store(),
                fetching.blobs,
                fetching.pulls,
                fetching.privateImages,
                fetching.signatures.map(Signatures::images),
                node.timeouts());
        unpacking = new Unpacking(services, node.journal(), node.meters());
        MissingContent missing =
                node.parts().add("containerd's missing layers", new MissingContent(unpacking, background).start());
        pulls = config.unpack().pulls() ? Optional.of(unpacking.pulls(missing)) : Optional.empty();
        String namespace = config.containerd().namespaces().stream().findFirst().orElse(ImageImport.KUBELET);
        Supplier<PrefetchConfig> prefetch =
                () -> node.live().of(LiveConfig.Part.PREFETCH).prefetch();
        kept = node.parts().add("unpacked images", new KeptImages(unpacking, namespace, prefetch, background));
        service = new UnpackService(unpacking, kept, ConnectionPins::permit);
        node.meters().problems().watch(ProblemList.Kind.CLIENT, unpacking::problems);
        node.meters().problems().watch(ProblemList.Kind.PREFETCH, kept::problems);
    }
}
