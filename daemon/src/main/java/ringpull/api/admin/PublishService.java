package ringpull.api.admin;

import io.grpc.stub.StreamObserver;
import java.util.Optional;
import java.util.function.Supplier;
import ringpull.catalog.publish.NameHistory;
import ringpull.catalog.publish.PublishedNames;
import ringpull.cluster.rpc.Answers;
import ringpull.core.blob.Digest;
import ringpull.v1.NewestReply;
import ringpull.v1.NewestRequest;
import ringpull.v1.PublishReply;
import ringpull.v1.PublishRequest;
import ringpull.v1.PublishingGrpc;
import ringpull.v1.VersionsReply;
import ringpull.v1.VersionsRequest;
import ringpull.v1.WrittenFiles;
import ringpull.v1.WrittenRequest;

/** Answers the command line's requests about {@code ring://} names. */
public final class PublishService extends PublishingGrpc.PublishingImplBase {
    private static final int WAITS_MAX = 256;

    private final Supplier<PublishedNames> names;
    private final Answers answers = new Answers();
    private final Answers waits = new Answers(WAITS_MAX);

    public PublishService(Supplier<PublishedNames> names) {
        this.names = names;
    }

    @Override
    public void prepare(PublishRequest request, StreamObserver<PublishReply> caller) {
        answers.send(caller, () -> {
            names.get().publisher().prepare(request);
            return PublishReply.getDefaultInstance();
        });
    }

    @Override
    public void publish(PublishRequest request, StreamObserver<PublishReply> caller) {
        answers.stream(caller, _ -> names.get().publisher().publish(request));
    }

    @Override
    public void newest(NewestRequest request, StreamObserver<NewestReply> caller) {
        waits.stream(
                caller,
                _ -> names.get()
                        .newest(
                                request.getName(),
                                request.hasOtherThan() ? Optional.of(request.getOtherThan()) : Optional.empty()));
    }

    @Override
    public void versions(VersionsRequest request, StreamObserver<VersionsReply> caller) {
        waits.stream(caller, _ -> NameHistory.list(names.get(), request));
    }

    @Override
    public void written(WrittenRequest request, StreamObserver<WrittenFiles> caller) {
        waits.send(
                caller,
                () -> names.get()
                        .written()
                        .add(
                                request.getName(),
                                Digest.parse(request.getRoot()),
                                Digest.tryParse(request.getReplacedRoot())));
    }
}
