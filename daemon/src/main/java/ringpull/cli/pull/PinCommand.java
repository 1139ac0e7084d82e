package ringpull.cli.pull;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.cli.common.NameArgument;
import ringpull.cli.common.Text;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.files.PathFilter;
import ringpull.v1.ListRequest;
import ringpull.v1.PinReply;
import ringpull.v1.PinRequest;
import ringpull.v1.ResolveRequest;
import ringpull.v1.RolloutRequest;
import ringpull.volume.pull.BucketLister;
import ringpull.volume.pull.Listing;
import ringpull.volume.pull.PullReport;
import ringpull.volume.pull.PullRequests;
import ringpull.volume.pull.PullTarget;

/** {@code ringpull pin}. */
@Command(
        name = "pin",
        header = "Keep an image, a model or files on this node, or on others.",
        description = {
            "Downloads what is missing, and protects it from eviction until ringpull unpin, also across restarts. The"
                + " pin keeps the version that the name resolves to now. To follow a tag, or to keep content on nodes"
                + " that join later, use [prefetch] in the configuration. A pinned public name also resolves while its"
                + " origin is down.",
            "",
            "If the origin is unreachable or requires credentials, the newest version that is complete on this node is"
                    + " pinned. An http:// or https:// URL must be pulled before it is pinned. A gated or private model"
                    + " needs your token, from HF_TOKEN or hf auth login.",
            "",
            "With --include or --exclude, only the selected files are downloaded and pinned. Files that were pinned"
                    + " before stay pinned. " + NamesOption.HELP,
            "",
            "Pins count toward [store] quota if it is set. They are evicted only if other programs leave less than"
                    + " [store] min_free on the disk, and are then downloaded again when there is space.",
            "",
            "With --unpack, an image is kept unpacked, also a private one, until unpin or rm releases its snapshots.",
            "",
            RolloutOptions.HELP
        },
        footer = {
            "  ringpull pin registry.example/team/image:tag",
            "  ringpull pin --exclude '*.bin' hf://Qwen/Qwen3-8B",
            "  ringpull pin -f images.txt",
            "  ringpull pin s3://models/llama/",
            "  ringpull pin --on gpu=h100 registry.example/team/server:2.1",
            "",
            "Keys of --json: entries [name, version, size_bytes, blobs]. " + RolloutOptions.KEYS
        })
public final class PinCommand extends ControlCommand {

    private final boolean terminal;
    private final Map<String, String> environment;

    @Parameters(paramLabel = "NAME", arity = "0..*", description = NameArgument.HELP)
    private List<String> names = List.of();

    @Mixin
    private NamesOption more = new NamesOption();

    /** The exit code of each name that has been pinned. It outlasts a restart of the daemon. */
    private final Map<String, Integer> pinned = new HashMap<>();

    @Mixin
    private SourceOptions sources = new SourceOptions();

    @Mixin
    private RolloutOptions rollout = new RolloutOptions();

    @Mixin
    private SnapshotsOption unpack = new SnapshotsOption();

    public PinCommand(boolean terminal, Map<String, String> environment) {
        this.terminal = terminal;
        this.environment = environment;
    }

    @Override
    protected void beforeConnecting() throws CommandFailed {
        var _ = more.with(names); // wrong usage is reported even without a daemon
    }

    @Override
    protected int ask(ControlClient daemon) throws CommandFailed {
        daemon.logInWith(logins(environment));
        unpack.check(daemon, false);
        List<String> all = more.with(names).stream().distinct().toList();
        sources.checkAppliesTo(all, false);
        StorePull store = new StorePull(this, daemon, terminal);
        if (rollout.isWanted()) {
            return rollOut(daemon, all, store);
        }
        for (String name : all) {
            try {
                if (!pinned.containsKey(name) && !more.isSkipped(name)) {
                    pinned.put(name, pin(daemon, name, store));
                }
            } catch (CommandFailed e) {
                daemon.checkRunning();
                more.skip(name, e, err());
            }
        }
        more.checkNoneSkipped();
        return pinned.containsValue(ExitCode.ACTION_NEEDED) ? ExitCode.ACTION_NEEDED : ExitCode.DONE;
    }

    /** Pins one name on this node, and returns its exit code. */
    private int pin(ControlClient daemon, String name, StorePull store) throws CommandFailed {
        Reference reference = checked(name);
        PathFilter filter = sources.filter();
        PinRequest.Builder request = PinRequest.newBuilder().setName(NameArgument.of(name));
        if (reference instanceof Reference.Model && !filter.selectsAll()) {
            request.addAllInclude(filter.include()).addAllExclude(filter.exclude());
        }
        Optional<CommandFailed> notPulled = Optional.empty();
        if (isListed(reference) && !isPulledUrl(daemon, reference)) {
            notPulled = pullFromBucket(name, store, request, filter.selectsAll());
        }
        Optional<PullReport> pulled = Optional.empty();
        if (isPulled(reference)) {
            try {
                pulled = Optional.of(pull(name, store));
                request.setVersion(pulled.get().root());
            } catch (CommandFailed e) {
                notPulled = Optional.of(e);
            }
        }
        if (notPulled.isPresent()) {
            daemon.checkRunning(); // its stop is no reason to pin an older version
        }
        PinReply reply;
        try {
            reply = daemon.pin(request.build());
        } catch (CommandFailed e) {
            CommandFailed first = notPulled.orElse(e);
            throw first.with(PullTarget.modelHint(name, first) + NameArgument.hint(daemon, name));
        }
        notPulled.ifPresent(e ->
                err().println("ringpull: pinned the version on this node, because the pull failed: " + e.getMessage()));
        pulled.ifPresent(report -> unpack.remark(this, daemon, report));
        print(this, "pinned", reply);
        if (pulled.isPresent()) {
            unpack(daemon, pulled.get());
        } else if (unpack.isWanted() && reference instanceof Reference.Image) {
            // Only a download proves that the layers which a manifest names belong to its image.
            throw new CommandFailed(ExitCode.FAILED, "it is pinned, but --unpack needs a pull that succeeds");
        }
        if (notPulled.isPresent()
                && Reference.parse(request.getName()) instanceof Reference.Bucket objects
                && reply.getEntriesList().stream()
                        .map(entry -> Reference.parse(entry.getName()))
                        .noneMatch(List.of(objects, objects.canonical(), objects.asFolder())::contains)) {
            err().println("ringpull: these single files may be incomplete, or of several versions:"
                    + " pin the folder again when it can be listed");
            return ExitCode.ACTION_NEEDED;
        }
        // A model's record has only the files that were requested, so more may be missing.
        return notPulled
                        .filter(e -> reference instanceof Reference.Model || e.is(Reason.UNSIGNED))
                        .isPresent()
                ? ExitCode.ACTION_NEEDED
                : ExitCode.DONE;
    }

    private void unpack(ControlClient daemon, PullReport pulled) throws CommandFailed {
        Optional<PullCommand.Placed> result = unpack.after(daemon, pulled, true);
        if (result.isPresent() && !result.get().failure().isEmpty()) {
            throw new CommandFailed(ExitCode.FAILED, result.get().failure());
        }
        if (result.isPresent() && !json()) {
            out().println(result.get().line());
        }
    }

    /** Sets the name and the version. Returns why the bucket cannot be listed, if the stored version may be pinned instead. */
    private Optional<CommandFailed> pullFromBucket(
            String name, StorePull store, PinRequest.Builder request, boolean mayUseStored) throws CommandFailed {
        try (BucketLister lister = sources.lister(environment)) {
            Listing folder;
            try {
                folder = lister.list((Reference.Bucket) Reference.parse(name), sources.filter());
            } catch (CommandFailed e) {
                if (!mayUseStored) {
                    throw e;
                }
                return Optional.of(e);
            }
            request.mergeFrom(store.pull(folder, ResolveRequest.getDefaultInstance()));
            return Optional.empty();
        }
    }

    private int rollOut(ControlClient daemon, List<String> all, StorePull store) throws CommandFailed {
        RolloutRequest.Builder request =
                rollout.request(daemon, requests().task().setPin(true).setUnpack(unpack.isWanted()));
        List<PullTarget> targets = new ArrayList<>();
        for (String name : all.stream().filter(one -> !more.isSkipped(one)).toList()) {
            try {
                Reference reference = checked(name);
                PinRequest.Builder stored = PinRequest.newBuilder().setName(NameArgument.of(name));
                if (isListed(reference) && !isPulledUrl(daemon, reference)) {
                    var _ = pullFromBucket(name, store, stored, false);
                }
                boolean isStored = !isPulled(reference);
                PullTarget target = PullTarget.of(name, isStored);
                request.addNames(isStored ? RolloutOptions.stored(stored.build()) : RolloutOptions.name(target));
                targets.add(target);
            } catch (CommandFailed e) {
                daemon.checkRunning();
                more.skip(name, e, err());
            }
        }
        request.setHubToken(requests().tokenFor(targets));
        int exitCode =
                targets.isEmpty() ? ExitCode.FAILED : rollout.run(this, daemon, request.build(), targets, terminal);
        more.checkNoneSkipped();
        return exitCode;
    }

    /** Refuses a name that cannot be pinned, or for which the patterns would be ignored. */
    private Reference checked(String name) throws CommandFailed {
        NameArgument.refuseShared(name);
        Listing.refuseHubBucket(name);
        Reference reference = Reference.parse(name);
        boolean hasPaths = reference instanceof Reference.Model || reference instanceof Reference.Bucket;
        if (hasPaths
                && !isPulled(reference)
                && !isListed(reference)
                && !sources.filter().selectsAll()) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE,
                    "--include and --exclude cannot select from a stored version: leave out "
                            + (reference.versioned().isPresent() ? "@VERSION" : "--dry-run"));
        }
        return reference;
    }

    /** A file in Azure that was pulled by its URL is pinned like that of any other URL, whose signature the name lacks. */
    private static boolean isPulledUrl(ControlClient daemon, Reference name) throws CommandFailed {
        return name instanceof Reference.Bucket objects
                && objects.isUrl()
                && !name.text().endsWith("/")
                && daemon.list(ListRequest.newBuilder().setName(name.text()).build()).getEntriesList().stream()
                        .anyMatch(entry -> entry.getName().equals(name.text()));
    }

    /** Whether this command lists and downloads the name's objects. */
    private boolean isListed(Reference reference) {
        return reference instanceof Reference.Bucket && reference.versioned().isEmpty() && !rollout.isDryRun();
    }

    /** A URL needs its signature or credentials, and a path or an abbreviated version of files stands for content on this node. */
    private static boolean isPulled(Reference reference) {
        return switch (reference) {
            case Reference.Added _, Reference.Url _, Reference.Bucket _, Reference.Shared _ -> false;
            case Reference.Image _ -> true;
            default ->
                reference
                        .versioned()
                        .filter(name -> name.isAbbreviated() && name.path().isEmpty())
                        .isEmpty();
        };
    }

    private PullReport pull(String name, StorePull store) throws CommandFailed {
        PullTarget target = PullTarget.of(name, false);
        return store.pull(target, requests().of(target).build());
    }

    static void print(ControlCommand command, String verb, PinReply reply) {
        reply.getNotesList().forEach(note -> command.err().println("ringpull: " + note));
        if (command.json()) {
            Json.print(command.out(), Json.of(reply).without("notes"));
            return;
        }
        reply.getEntriesList().forEach(entry -> command.out().println(line(verb, entry)));
    }

    static String line(String verb, PinReply.Pinned entry) {
        return verb + " " + entry.getName() + " (" + NameArgument.brief(entry.getVersion()) + "): " + entry.getBlobs()
                + (entry.getBlobs() == 1 ? " blob, " : " blobs, ") + Text.bytes(entry.getSizeBytes());
    }

    private PullRequests requests() throws CommandFailed {
        return sources.requests(this, environment);
    }
}
