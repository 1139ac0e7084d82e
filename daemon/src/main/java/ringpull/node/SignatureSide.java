package ringpull.node;

import ringpull.catalog.hub.SharedHub;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.signature.ModelCheck;
import ringpull.catalog.signature.SignatureSources;
import ringpull.catalog.signature.Signatures;
import ringpull.catalog.signature.VerifierWatch;
import ringpull.core.files.FileCheck;
import ringpull.core.metrics.Meters;
import ringpull.core.metrics.ProblemList;
import ringpull.core.text.Remedy;
import ringpull.host.setup.UncheckedPulls;

/** Wires the signature policies. A daemon without a {@code [[policy]]} table does not load this class. */
final class SignatureSide {
    private SignatureSide() {}

    static Signatures start(NodeContext node, SignatureSources sources, SharedHub hub, ContentPulls pulls) {
        Meters meters = node.meters();
        UncheckedPulls unchecked = UncheckedPulls.ofMirror(node.config().node().state());
        VerifierWatch watch = node.parts().add("verifier watch", new VerifierWatch(node.clock(), unchecked::add));
        Signatures signatures = new Signatures(
                node.config().policies(),
                sources,
                hub,
                () -> node.live().of(LiveConfig.Part.HUB).hub().endpoints(),
                new ModelCheck(hub, pulls, node.store(), node.clock()),
                watch,
                node.journal(),
                meters,
                node.clock(),
                node.timeouts());

        meters.problems().watch(ProblemList.Kind.CONFIG, signatures::fileProblems);
        meters.problems().watch(ProblemList.Kind.CLIENT, watch::problems);
        // On a host the daemon asks containerd itself, and any client could send that user agent.
        if (Remedy.isPod(System.getenv())) {
            meters.problems().watch(ProblemList.Kind.CLIENT, watch::versionProblems);
        }
        FileCheck recorded = new FileCheck(input -> {
            input.accept(unchecked.file());
            return unchecked.problems(node.config().policies(), "because containerd did not run the verifier");
        });
        meters.problems().watch(ProblemList.Kind.CLIENT, recorded::problems);
        return signatures;
    }
}
