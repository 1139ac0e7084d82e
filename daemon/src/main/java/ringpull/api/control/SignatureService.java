package ringpull.api.control;

import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import ringpull.catalog.hub.HubFailed;
import ringpull.catalog.hub.HubToken;
import ringpull.catalog.hub.ModelName;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.resolve.Caller;
import ringpull.catalog.resolve.CallerIdentity;
import ringpull.catalog.resolve.Catalog;
import ringpull.catalog.resolve.PublishedModels;
import ringpull.catalog.signature.SignatureVerdict;
import ringpull.catalog.signature.Signatures;
import ringpull.catalog.signature.SignedModel;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Repository;
import ringpull.core.manifest.Platform;
import ringpull.origin.hub.HubRepository;
import ringpull.v1.SignatureCheckGrpc;
import ringpull.v1.SignatureReply;
import ringpull.v1.SignatureRequest;

/** Answers {@code ringpull verify --signature}. */
final class SignatureService extends SignatureCheckGrpc.SignatureCheckImplBase {
    private final ControlServer.Sources sources;
    private final Semaphore calls = new Semaphore(ControlService.CALLS_MAX);

    SignatureService(ControlServer.Sources sources) {
        this.sources = sources;
    }

    @Override
    public void check(SignatureRequest request, StreamObserver<SignatureReply> observer) {
        ControlService.unary(observer, calls, () -> {
            Signatures signatures = sources.signatures().orElseThrow(() -> uncovered(request.getName()));
            try {
                Reference name = sources.catalog().complete(Reference.parseName(request.getName()));
                return name instanceof Reference.Model model
                        ? model(ModelName.of(model), request, signatures)
                        : image(Catalog.imageName(name.text()), request, signatures);
            } catch (IllegalArgumentException e) {
                throw ControlService.invalid(String.valueOf(e.getMessage()));
            } catch (HubFailed e) {
                throw (e.isNotFound() ? Status.NOT_FOUND : Status.FAILED_PRECONDITION)
                        .withDescription(e.getMessage())
                        .asRuntimeException();
            }
        });
    }

    private SignatureReply image(ImageName name, SignatureRequest request, Signatures signatures)
            throws PullFailed, InterruptedException {
        if (!(name.source() instanceof Repository repository)
                || !signatures.images().covers(repository)) {
            throw uncovered(name);
        }
        Optional<Platform> platform = Caller.platform(request.getPlatform());
        Catalog.Root root = sources.catalog()
                .root(
                        name,
                        platform,
                        new CallerIdentity.Node(request.getDockerConfig(), false, request.getHasCredentialHelper()));
        SignatureReply reply = reply(
                name,
                root.digest(),
                signatures
                        .images()
                        .verify(repository, root.digest(), platform, root.authorization())
                        .orElseThrow(() -> uncovered(name)));
        return root.warning()
                .map(text -> reply.toBuilder()
                        .setDetail(reply.getDetail() + "; " + text)
                        .build())
                .orElse(reply);
    }

    private SignatureReply model(ModelName name, SignatureRequest request, Signatures signatures)
            throws HubFailed, PullFailed, InterruptedException {
        if (!name.file().isEmpty()) {
            throw ControlService.invalid("a signature covers a whole model: leave out /" + name.file());
        }
        PublishedModels published = sources.catalog().publishedModels();
        Optional<SignedModel> checked = published.covers(name)
                ? published.verify(name)
                : signatures
                        .models()
                        .verify(
                                new HubRepository(name.kind(), name.repository()),
                                name.revision(),
                                Optional.of(request.getHubToken())
                                        .filter(token -> !token.isEmpty())
                                        .map(HubToken::authorization));
        SignedModel model = checked.orElseThrow(() -> uncovered(name));
        return reply(name, model.commit(), model.verdict());
    }

    private static SignatureReply reply(Object name, Object version, SignatureVerdict verdict) {
        return SignatureReply.newBuilder()
                .setName(name.toString())
                .setVersion(version.toString())
                .setVerdict(verdict.state().toString())
                .setMode(verdict.mode().toString())
                .setDetail(verdict.detail())
                .build();
    }

    private static RuntimeException uncovered(Object name) {
        return Status.FAILED_PRECONDITION
                .withDescription("no [[policy]] table covers " + name
                        + ": add one that names its signer, and restart the daemon")
                .asRuntimeException();
    }
}
