package ringpull.cli.pull;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.NameArgument;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.core.files.PathFilter;
import ringpull.v1.PinRequest;
import ringpull.v1.ResolveRequest;
import ringpull.v1.RolloutRequest;
import ringpull.volume.pull.BucketLister;
import ringpull.volume.pull.Listing;
import ringpull.volume.pull.ListingCheck;
import ringpull.volume.pull.PullRequests;
import ringpull.volume.pull.PullTarget;
import ringpull.volume.pull.ShareLister;

/** {@code ringpull pull}. */
@Command(
        name = "pull",
        header = "Fetch images and models to this node, or to others.",
        description = {
            "Downloads content into the store, from other nodes where possible, and verifies it. The full manual is"
                    + " docs/reference/pulls.md. NAME is one of:",
            "  [registry/]path[:tag][@digest]    an image or an artifact",
            "  hf://org/model[@revision][/file]  a model",
            "  s3://bucket/key, gs://bucket/key  a file, or with a final slash a folder",
            "  https://host/file                 a file, with --to or --sha256",
            "  file:///PATH                      files on a shared file system",
            "  ring://NAME, sha256:HEX, /PATH    files from ringpull add"
        },
        footer = {
            "  ringpull pull registry.example/team/image:tag",
            "  ringpull pull --to /models/qwen --exclude '*.bin' hf://Qwen/Qwen3-8B",
            "  ringpull pull --on gpu=h100 --unpack registry.example/team/server:2.1",
            "  sudo ringpull pull --into containerd debian:12",
            "",
            "Keys of --json, printed at the end for each name: image, root, failed, note, seconds, bytes_from_peers,"
                + " bytes_from_origin, bytes_here, blobs [digest, role, platform, size_bytes, state (here, done,"
                + " skipped, failed), source, peer_bytes, origin_bytes, note]; with --into: containerd (namespace,"
                + " names, blobs, blobs_written, bytes_written, and with an unpacker: layers, layers_unpacked,"
                + " declined); with --unpack: unpack (layers, declined); with --to: to (directory, files [path,"
                + " digest, size_bytes, state (shared, copied, unpacked, same, differs, skipped, failed), note]); with"
                + " --squashfs: squashfs (file, manifest, size_bytes, inodes, layers, layers_with_points: always 0)."
                + " What came from an older version is in bytes_reused, and for each blob in reused_bytes, beside"
                + " peer_bytes and origin_bytes.",
            "",
            RolloutOptions.KEYS
        })
public final class PullCommand extends ControlCommand {
    private final boolean terminal;
    private final Map<String, String> environment;

    @Parameters(paramLabel = "NAME", arity = "0..*", description = "An image, a model, a digest or a URL.")
    private List<String> names = List.of();

    @Mixin
    private NamesOption more = new NamesOption();

    /** These fields outlast a restart of the daemon. */
    private @Nullable BucketLister bucketLister;

    private @Nullable Plan plan;

    private record Plan(List<PullTarget> targets, ListingCheck listings, PullLoop loop) {}

    @Mixin
    private SourceOptions sources = new SourceOptions();

    @Mixin
    private Sha256Option sha256 = new Sha256Option();

    @Mixin
    private IntoOption into = new IntoOption();

    @Mixin
    private ToOption to = new ToOption();

    @Mixin
    private SquashfsOption squashfs = new SquashfsOption();

    @Mixin
    private PathOption files = new PathOption();

    @Mixin
    private WaitOption newer = new WaitOption();

    @Mixin
    private RolloutOptions rollout = new RolloutOptions();

    @Mixin
    private SnapshotsOption unpack = new SnapshotsOption();

    public PullCommand(boolean terminal, Map<String, String> environment) {
        this.terminal = terminal;
        this.environment = environment;
    }

    @Override
    protected int ask(ControlClient daemon) throws CommandFailed {
        daemon.logInWith(logins(environment));
        if (bucketLister == null) {
            bucketLister = sources.lister(environment);
        }
        unpack.check(daemon, into.isWanted() || to.isWanted() || squashfs.isWanted());
        if (rollout.isWanted()) {
            return rollOut(daemon, bucketLister);
        }
        if (plan == null) {
            plan = plan(daemon, list(bucketLister, Optional.of(daemon)));
        }
        PullLoop loop = plan.loop;
        loop.destination.fill(daemon, loop, plan.targets);
        plan.listings.run();
        int failed = loop.failed() + more.skipped();
        if (failed > 0) {
            throw new CommandFailed(
                    ExitCode.FAILED, failed + " of " + (plan.targets.size() + more.skipped()) + " pulls failed");
        }
        return ExitCode.DONE;
    }

    @Override
    protected void afterAsking() {
        if (plan != null) {
            plan.loop.destination.close();
        }
        if (bucketLister != null) {
            bucketLister.close();
        }
    }

    @Override
    protected CommandFailed reword(CommandFailed failure) {
        return failure.exitCode() == ExitCode.NO_DAEMON && plan != null
                ? failure.with(plan.loop.destination.warning())
                : failure;
    }

    @Override
    protected boolean finishWithoutDaemon() throws CommandFailed {
        if (!to.isWanted()
                || rollout.isWanted()
                || unpack.isWanted()
                || squashfs.isWanted()
                || sha256.isWanted()
                || !typedNames().stream().allMatch(name -> Reference.parse(name) instanceof Reference.Shared)) {
            return false;
        }
        err().println("ringpull: the daemon is not running, so this command copies the files itself");
        try (BucketLister lister = sources.lister(environment)) {
            Listing all = merge(list(lister, Optional.empty()));
            to.check();
            try (FolderDestination folder = to.open(this, terminal, all, sources.filter())) {
                folder.copyDirectly(all.targets());
            }
            all.check().run();
        }
        more.checkNoneSkipped();
        return true;
    }

    private List<String> typedNames() throws CommandFailed {
        return more.with(names);
    }

    private int rollOut(ControlClient daemon, BucketLister lister) throws CommandFailed {
        if (into.isWanted()
                || to.isWanted()
                || squashfs.isWanted()
                || !files.path().isEmpty()) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE,
                    "--everywhere and --on fill only the stores of nodes: leave out --to, --path, --into and"
                            + " --squashfs, and use them on each node afterwards");
        }
        RolloutRequest.Builder request =
                rollout.request(daemon, requests().task().setUnpack(unpack.isWanted()));
        List<Listing> listings = list(lister, Optional.empty());
        List<PullTarget> all = targets(listings);
        if (rollout.isDryRun() && all.stream().anyMatch(PullTarget::isFile)) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE, "--dry-run cannot check a URL, whose content is unknown before its download");
        }
        newer.await(daemon, all, to::version, err());
        // A URL may be a credential, so other nodes copy its file from this one.
        StorePull store = new StorePull(this, daemon, terminal);
        Set<String> seen = new HashSet<>();
        for (Listing listing : listings) {
            try {
                if (seen.add(listing.name())) {
                    request.addNames(forNodes(listing, store));
                }
            } catch (CommandFailed e) {
                daemon.checkRunning();
                more.skip(listing.name(), e, err());
            }
        }
        if (request.getNamesCount() == 0) {
            more.checkNoneSkipped();
        }
        request.setHubToken(requests().tokenFor(all));
        int exitCode = rollout.run(this, daemon, request.build(), all, terminal);
        more.checkNoneSkipped();
        return exitCode;
    }

    private RolloutRequest.Name.Builder forNodes(Listing listing, StorePull store) throws CommandFailed {
        PullTarget first = listing.targets().getFirst();
        if (first.reference() instanceof Reference.Shared) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE,
                    "a rollout cannot take file:///PATH: run the pull on each node, as with srun");
        }
        if (first.listed().isPresent()) {
            return RolloutOptions.stored(store.pull(listing, options(first)));
        }
        if (!first.isFile()) {
            return RolloutOptions.name(first);
        }
        return RolloutOptions.stored(PinRequest.newBuilder()
                .setName(first.reference().withoutCredentials())
                .setVersion(store.pull(first, options(first)).root())
                .build());
    }

    private Plan plan(ControlClient daemon, List<Listing> listings) throws CommandFailed {
        Listing merged = merge(listings);
        List<PullTarget> all = merged.targets();
        ListingCheck check = merged.check();
        squashfs.prepare(all, into.isWanted() || to.isWanted());
        to.check();
        Destination destination = destination(merged);
        newer.await(daemon, all, to::version, err());
        String token = requests().tokenFor(all);

        destination.plan(daemon, all);
        // The loop continues after a failure, unless the source has changed or the destination forbids it.
        PullLoop.Failures failures = (current, target, e) -> {
            if (e.exitCode() == ExitCode.NO_DAEMON || current.hasStopped()) {
                throw e;
            }
            String name = target.name();
            String why = e.getMessage() + advice(target, e, !token.isEmpty()) + NameArgument.hint(current, name);
            if (all.size() == 1) {
                throw new CommandFailed(e.exitCode(), more.location(name) + why);
            }
            String message = more.location(name) + name + ": " + why;
            destination.checkMayContinue(target, message);
            err().println("ringpull: " + message);
            if (target.listedBytes().isPresent()) {
                check.run();
            }
        };
        return new Plan(all, check, new PullLoop(this, terminal, destination, this::options, failures));
    }

    private String advice(PullTarget target, CommandFailed failure, boolean hasToken) throws CommandFailed {
        if (!target.isUrlOfImage()) {
            return target.localAdvice(failure, hasToken);
        }
        if (into.isWanted() || squashfs.isWanted() || to.isWanted() || sha256.isWanted()) {
            return "";
        }
        return ". To download a file from a URL, add --to" + (typedNames().size() == 1 ? " or --sha256" : "");
    }

    private Destination destination(Listing all) throws CommandFailed {
        if (to.isWanted()) {
            return to.open(this, terminal, all, sources.filter());
        }
        if (into.isWanted()) {
            return new ContainerdDestination(this, terminal, into);
        }
        if (squashfs.isWanted()) {
            return pull -> {
                Placed file = squashfs.write(pull.daemon, pull.request(), pull.events);
                pull.finish(() -> Optional.of(file));
            };
        }
        return pull -> {
            var _ = pull.download();
            pull.close(); // erases the progress bars
            unpack.remark(this, pull.daemon, pull.report);
            pull.finish(() -> unpack.after(pull.daemon, pull.report, false));
        };
    }

    /** @param daemon present to skip the shared folders that it refuses */
    private List<Listing> list(BucketLister lister, Optional<ControlClient> daemon) throws CommandFailed {
        if (into.isWanted() && to.isWanted()) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "use either --into or --to, not both");
        }
        List<Listing> listings = new ArrayList<>();
        PathFilter filter = sources.filter();
        ShareLister shares = shares(to.inPlace()); // one for all names, so that they follow a link to the same folder
        for (String typed : typedNames()) {
            if (into.isWanted() && Reference.parse(typed) instanceof Reference.Bucket) {
                throw new CommandFailed(ExitCode.WRONG_USAGE, "--into needs an image's name");
            }
            if (more.isSkipped(typed)) {
                continue;
            }
            try {
                Listing listing =
                        Listing.of(squashfs.name(typed), to.isWanted() || sha256.isWanted(), filter, lister, shares);
                if (daemon.isPresent() && typedNames().size() > 1) {
                    if (to.isWanted()) {
                        ShareLister.checkForCopy(daemon.get(), listing.targets());
                    } else {
                        ShareLister.checkEach(daemon.get(), listing.targets());
                    }
                }
                listings.add(listing);
            } catch (CommandFailed e) {
                // With these options, the other names alone would give a wrong result.
                if (to.isAtomic()
                        || sha256.isWanted()
                        || squashfs.isWanted()
                        || daemon.filter(ControlClient::hasStopped).isPresent()) {
                    throw e;
                }
                more.skip(typed, e, err());
            }
        }
        if (listings.isEmpty()) {
            more.checkNoneSkipped();
        }
        return listings;
    }

    private Listing merge(List<Listing> listings) throws CommandFailed {
        return Listing.merge(listings, targets(listings));
    }

    private List<PullTarget> targets(List<Listing> listings) throws CommandFailed {
        List<PullTarget> all =
                listings.stream().flatMap(listing -> listing.targets().stream()).toList();
        if (sha256.isWanted() && all.size() > 1) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--sha256 belongs to a single URL");
        }
        for (PullTarget one : all) {
            var _ = sha256.digest(one); // a direct copy would ignore it
        }
        sources.checkAppliesTo(typedNames(), to.isWanted());
        return files.applyTo(all, to.isWanted());
    }

    /**
     * The result of {@code --into}, {@code --to} or {@code --squashfs}.
     *
     * @param key its key in the JSON output
     * @param failure empty on success
     */
    record Placed(String key, ObjectNode json, String line, String failure) {}

    private ResolveRequest options(PullTarget target) throws CommandFailed {
        return requests()
                .of(target)
                .setDigest(sha256.digest(target))
                .setCopy(to.isWanted())
                .setWillRead(to.isWanted())
                .build();
    }

    /** The option {@code --sha256} of {@code ringpull pull}. */
    private static final class Sha256Option {
        @Option(
                names = "--sha256",
                paramLabel = "HEX",
                defaultValue = "",
                description = "The SHA-256 of the file at the URL.")
        private String sha256 = "";

        boolean isWanted() {
            return !sha256.isEmpty();
        }

        /** The value as a digest; empty if the option is absent. */
        String digest(PullTarget target) throws CommandFailed {
            if (sha256.isEmpty()) {
                return "";
            }
            Digest digest = PullRequests.sha256(sha256)
                    .orElseThrow(() -> new CommandFailed(ExitCode.WRONG_USAGE, "--sha256 takes 64 hex digits"));
            if (!target.isFile()) {
                throw new CommandFailed(
                        ExitCode.WRONG_USAGE, "--sha256 belongs to a URL: http://, https://, or an object in a bucket");
            }
            return digest.toString();
        }
    }

    private PullRequests requests() throws CommandFailed {
        return sources.requests(this, environment);
    }
}
