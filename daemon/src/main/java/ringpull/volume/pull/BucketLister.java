package ringpull.volume.pull;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.Reference;
import ringpull.core.files.PathFilter;
import ringpull.origin.bucket.BucketFiles;
import ringpull.origin.bucket.BucketSession;
import ringpull.volume.folder.LinksAndFolders;

/** Lists the names of buckets. Its sessions have the credentials, and sign the URLs of the targets until it is closed. */
public final class BucketLister implements AutoCloseable {
    private final Map<String, String> variables;
    private final Sessions sessions;

    /** Each is opened for its first name, because loading an SDK takes time. */
    private final Map<Reference.Bucket.Provider, BucketSession> opened = new HashMap<>();

    public interface Sessions {
        BucketSession open(Reference.Bucket.Provider provider) throws IOException;
    }

    /** @param variables may have the account for names in Azure */
    public BucketLister(Map<String, String> variables, Sessions sessions) {
        this.variables = variables;
        this.sessions = sessions;
    }

    private BucketSession session(Reference.Bucket name) throws IOException {
        BucketSession session = opened.get(name.provider());
        if (session == null) {
            session = sessions.open(name.provider());
            opened.put(name.provider(), session);
        }
        return session;
    }

    /** See {@link BucketSession#isPlainUrl}. */
    boolean isPlainUrl(Reference.Bucket name) throws CommandFailed {
        return !name.isFolder()
                && send(() -> {
                    try {
                        return session(name).isPlainUrl(name);
                    } catch (IllegalArgumentException e) {
                        return true; // the daemon does not need the caller's proxy
                    }
                });
    }

    /** An object, or those below a prefix that the filter selects. */
    public Listing list(Reference.Bucket typed, PathFilter filter) throws CommandFailed {
        Reference.Bucket name = typed.withAccount(variables);
        BucketFiles listed =
                send(() -> BucketFiles.of(name, filter, session(name).open(name)));
        String url = listed.name();
        if (listed.files().isEmpty()) {
            throw new CommandFailed(ExitCode.NOT_FOUND, "--include and --exclude select no file of " + url);
        }
        return new Listing(
                url,
                listed.files().stream()
                        .map(ListedObject::new)
                        .map(PullTarget::of)
                        .toList(),
                LinksAndFolders.ofMarkers(listed.emptyFolders()),
                Optional.of(listed),
                () -> {
                    if (send(listed::hasChanged)) {
                        throw new CommandFailed(ExitCode.FAILED, BucketFiles.changed(url));
                    }
                });
    }

    interface Request<T> {
        T send() throws IOException, InterruptedException;
    }

    /** Turns the failure of a request to a bucket into that of the command. */
    static <T> T send(Request<T> request) throws CommandFailed {
        try {
            return request.send();
        } catch (CommandFailed e) {
            throw e;
        } catch (IllegalArgumentException e) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, String.valueOf(e.getMessage()));
        } catch (IOException e) {
            throw new CommandFailed(
                    e instanceof FileNotFoundException ? ExitCode.NOT_FOUND : ExitCode.FAILED,
                    String.valueOf(e.getMessage()));
        } catch (InterruptedException e) {
            throw new CommandFailed(ExitCode.FAILED, "interrupted");
        }
    }

    @Override
    public void close() {
        opened.values().forEach(BucketSession::close);
    }
}
