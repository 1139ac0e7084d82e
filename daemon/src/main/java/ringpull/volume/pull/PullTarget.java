package ringpull.volume.pull;

import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.api.client.PullStream;
import ringpull.catalog.hub.ModelName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.origin.url.FileLink;
import ringpull.v1.Contents;
import ringpull.v1.FetchRequest;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.RenewUrlRequest;
import ringpull.v1.ResolveRequest;
import ringpull.volume.list.ArtifactLayers;

/**
 * One image, model or file that {@code ringpull pull} downloads.
 *
 * @param name as the user would write it
 * @param file the name of a single file in the target folder, or the folder to take from an image; may be empty
 * @param listed present for a file of a bucket or a share
 */
public record PullTarget(String name, Reference reference, String file, Optional<ListedFile> listed) {

    /** How a loader names a model. As an image, it is a repository on Docker Hub. */
    private static final Pattern LIKE_MODEL =
            Pattern.compile("(?:(?:huggingface|hf)\\.co/)?((?!localhost/)[\\w-]+/[\\w.-]+)");

    /** @param wantsFile whether the options ask for files. Otherwise a URL is an image's name, copied from a browser */
    public static PullTarget of(String name, boolean wantsFile) {
        String whole = withAbsolutePath(name);
        return wantsFile && Reference.parse(whole) instanceof Reference.Url url && url.hasPath()
                ? of(name, url)
                : new PullTarget(name, Reference.parseName(whole), "", Optional.empty());
    }

    static PullTarget of(String name, Reference.Url url) {
        return new PullTarget(name, url, decoded(url.fileName()), Optional.empty());
    }

    static PullTarget of(ListedFile file) {
        Reference name = file.reference();
        return new PullTarget(name.text(), name, file.name(), Optional.of(file));
    }

    /** The size, if this is a file that the command has listed. */
    public Optional<Long> listedBytes() {
        return listed.map(ListedFile::sizeBytes);
    }

    /** Selects one folder of an image. An empty path changes nothing. */
    public PullTarget withPath(String path) throws CommandFailed {
        if (path.isEmpty()) {
            return this;
        }
        if (!(reference instanceof Reference.Image)) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE,
                    "path selects a folder of an image. For a model or a bucket's folder, use include");
        }
        try {
            return new PullTarget(name, reference, ArtifactLayers.imageFolder(path), listed);
        } catch (IllegalArgumentException e) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "path takes a folder such as /models, not " + e.getMessage());
        }
    }

    /** The same target, which the daemon resolves under another name. */
    public PullTarget as(String other) {
        return other.equals(reference.text()) ? this : new PullTarget(name, Reference.parseName(other), file, listed);
    }

    /** Makes a path absolute, as {@code add} records it. Other names stay as they are. */
    public static String withAbsolutePath(String typed) {
        return Reference.parse(typed) instanceof Reference.Added
                ? Path.of(typed).toAbsolutePath().normalize().toString()
                : typed;
    }

    private static String decoded(String name) {
        try {
            return URLDecoder.decode(name.replace("+", "%2B"), StandardCharsets.UTF_8);
        } catch (IllegalArgumentException e) {
            return name; // a percent sign that begins no escape
        }
    }

    public boolean isModel() {
        return reference instanceof Reference.Model;
    }

    /** Whether this is a file on a server. */
    public boolean isFile() {
        return reference instanceof Reference.Url || reference instanceof Reference.Bucket;
    }

    /** Whether this is one file of a server or a share. */
    public boolean isSingleFile() {
        return isFile() || listed.isPresent();
    }

    public boolean isPublished() {
        return reference instanceof Reference.Published;
    }

    /** Whether a URL was typed, and is taken for an image's name. */
    public boolean isUrlOfImage() {
        return reference instanceof Reference.Image && Reference.parse(name) instanceof Reference.Url;
    }

    /** Like {@link #advice}, including what works only in a pull or a mount on this node. */
    public String localAdvice(CommandFailed failure, boolean hasToken) {
        if (reference instanceof Reference.Added(String path)
                && Files.exists(Path.of(path))
                && (failure.is(Reason.FORBIDDEN) || failure.exitCode() == ExitCode.NOT_FOUND)) {
            return ". For files on a shared file system, write "
                    + Reference.Shared.of(Path.of(path)).text();
        }
        return advice(failure, hasToken);
    }

    /** Advice to append to the message of a failed pull, pin or rollout; may be empty. */
    public String advice(CommandFailed failure, boolean hasToken) {
        if (isModel()) {
            if (!failure.is(Reason.DENIED)) {
                return "";
            }
            return hasToken
                    ? ". Your token was sent: check that it is valid, and that its account has access"
                    : ". Set HF_TOKEN, or log in with hf auth login; sudo drops the variable without -E";
        }
        if (listed.isPresent()) {
            return listed.get().advice();
        }
        if (reference instanceof Reference.Url url) {
            if (url.asName() instanceof Reference.Model model && failure.is(Reason.DENIED)) {
                return ". With a token of the hub, write " + ModelName.of(model);
            }
            return name.contains("@") && failure.is(Reason.NAME_INVALID)
                    ? ". Percent-encode special characters in a user name or password"
                    : "";
        }
        return isUrlOfImage()
                ? ". To download a file from a URL, name it alone, and add --sha256"
                : modelHint(name, failure);
    }

    /** Advice for a model's name that lacks its scheme, and has therefore failed at Docker Hub; otherwise empty. */
    public static String modelHint(String name, CommandFailed failure) {
        Matcher model = LIKE_MODEL.matcher(name);
        // Docker Hub answers for an unknown repository as it does for a private one.
        boolean failedAtRegistry = failure.exitCode() == ExitCode.FAILED
                ? Stream.of(Reason.DENIED, Reason.FORBIDDEN, Reason.UNREACHABLE).anyMatch(failure::is)
                : failure.exitCode() != ExitCode.NO_DAEMON;
        return model.matches() && failedAtRegistry
                ? ". For a model from Hugging Face, write hf://" + model.group(1)
                : "";
    }

    /**
     * Resolves the name. Fails if a listed file has changed.
     *
     * @param options the fields that come from the command's options
     */
    public Contents resolve(ControlClient daemon, ResolveRequest options, Consumer<ImagePullEvent> listener)
            throws CommandFailed {
        ResolveRequest.Builder request = options.toBuilder().setName(reference.text());
        return listed.isPresent()
                ? listed.get().resolve(daemon, request, renewing(daemon, listener))
                : daemon.resolve(
                        request.setUrl(isFile() ? reference.text() : "").build(), listener);
    }

    /** Starts to download all that {@link #resolve} has returned. A listed file's link is renewed whenever the daemon asks for that. */
    public PullStream fetch(
            ControlClient daemon, Contents contents, boolean mayBypassStore, Consumer<ImagePullEvent> listener) {
        FetchRequest request = FetchRequest.newBuilder()
                .setId(contents.getId())
                .setMayBypassStore(mayBypassStore)
                .build();
        return daemon.fetch(request, renewing(daemon, listener));
    }

    /** Every call about a listed file needs this listener, because the daemon waits for an answer if the link is refused. */
    Consumer<ImagePullEvent> renewing(ControlClient daemon, Consumer<ImagePullEvent> listener) {
        return listener.andThen(event -> {
            if (event.hasExpired()) {
                FileLink link = listed.flatMap(ListedFile::renewedLink).orElse(new FileLink(""));
                daemon.renewUrl(RenewUrlRequest.newBuilder()
                        .setId(event.getExpired())
                        .setUrl(link.url())
                        .setBearer(link.bearer())
                        .setPrivateUrl(link.isPrivate())
                        .build());
            }
        });
    }
}
