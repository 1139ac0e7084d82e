package ringpull.cli.pull;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.cli.common.ControlCommand;
import ringpull.v1.PinRequest;
import ringpull.v1.ResolveRequest;
import ringpull.volume.pull.Listing;
import ringpull.volume.pull.PassedFolder;
import ringpull.volume.pull.PullReport;
import ringpull.volume.pull.PullTarget;

/** Downloads names into this node's store, before they are pinned, published or rolled out. Their blobs stay pinned until the command ends. */
public record StorePull(ControlCommand command, ControlClient daemon, boolean terminal) {
    public PullReport pull(PullTarget target, ResolveRequest options) throws CommandFailed {
        List<PullReport> reports = new ArrayList<>();
        pull(List.of(target), options, done -> reports.add(done.report));
        return reports.getLast();
    }

    /** Returns the name and the version under which a bucket's object or folder is recorded. */
    PinRequest pull(Listing objects, ResolveRequest options) throws CommandFailed {
        Map<String, String> versions = new HashMap<>();
        pull(objects.targets(), options, done -> versions.put(done.target.name(), done.report.root()));
        return new PassedFolder(objects).record(daemon, versions);
    }

    private void pull(List<PullTarget> targets, ResolveRequest options, Consumer<TargetPull> onArrival)
            throws CommandFailed {
        PullLoop loop = new PullLoop(command, terminal, new Store(onArrival), _ -> options, (_, target, e) -> {
            throw target.listed().isEmpty() ? e : e.with(target.advice(e, false) + " (" + target.name() + ")");
        });
        long sizeBytes = targets.stream()
                .flatMap(target -> target.listedBytes().stream())
                .reduce(0L, Long::sum);
        // The files may be pinned already, so only what can never fit is refused in advance.
        loop.run(daemon, targets, sizeBytes == 0 || sizeBytes <= daemon.status().getStoreQuotaBytes());
    }

    private record Store(Consumer<TargetPull> onArrival) implements Destination {
        @Override
        public void receive(TargetPull pull) throws CommandFailed {
            var _ = pull.download();
            pull.report.checkArrived();
            onArrival.accept(pull);
        }

        @Override
        public boolean isQuiet() {
            return true;
        }
    }
}
