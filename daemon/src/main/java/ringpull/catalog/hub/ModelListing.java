package ringpull.catalog.hub;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.JsonNode;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.text.Mapper;
import ringpull.origin.hub.CommitFiles;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubRead;
import ringpull.origin.hub.HubReply;
import ringpull.origin.hub.HubRepository;
import ringpull.origin.hub.RepositoryInfo;

/** Reads the commit and the file list of a repository from the hub's API. The list is complete, or the call fails. */
public final class ModelListing {
    /** A page has 1,000 entries on Hugging Face. Mirrors may use smaller ones. */
    static final int PAGES_MAX = 10_000;

    private static final Pattern NEXT = Pattern.compile("<([^<>]+)>.*");

    /** A list needs twice its size in memory while it is put together, so only one at a time may exceed this many entries. */
    private static final int SHORT_ENTRIES_MAX = 5_000;

    private static final ReentrantLock LONG_LIST = new ReentrantLock(true);

    private final HubRepository repository;
    private final String name;
    private final Pages pages;

    /** Opens the answers of the API. */
    interface Pages {
        HubReply open(HubPath path) throws HubFailed, InterruptedException;
    }

    /** Receives each entry of a list. */
    interface Reader {
        void accept(CommitFiles.Entry entry) throws HubFailed;
    }

    /** @param name of the model, for messages */
    ModelListing(HubRepository repository, String name, Pages pages) {
        this.repository = repository;
        this.name = name;
        this.pages = pages;
    }

    /**
     * Takes public answers from the ring, or from the hub if a path is too long or a body too large to share.
     *
     * @param stale receives each answer that came from a record because the hub was unreachable
     */
    static Pages pages(Hub hub, Optional<String> authorization, Consumer<Hub.Response> stale) {
        return path -> {
            boolean isShared = authorization.isEmpty() && path.source().isPresent();
            Optional<Hub.Response> response = isShared ? Optional.of(hub.ask(path)) : Optional.empty();
            if (response.isEmpty() || response.get().answer().needsRelay()) {
                return hub.askFor(new HubRead(path, false, authorization));
            }
            response.filter(answer -> answer.age().isPresent()).ifPresent(stale);
            return reply(response.get().answer());
        };
    }

    static HubReply reply(HubAnswer answer) {
        return new HubReply(
                answer.status(), answer.headers(), new ByteArrayInputStream(answer.body()), Optional.empty());
    }

    /** Returns the list of a revision, as the hub shows it to this token. That grants no access to the files. */
    public static CommitFiles all(Hub hub, HubRepository repository, String revision, Optional<String> authorization)
            throws HubFailed, InterruptedException {
        ModelListing listing = new ModelListing(repository, repository.name(), pages(hub, authorization, _ -> {}));
        String commit =
                HubPath.isCommit(revision) ? revision : listing.info(revision).commit();
        boolean isPublic = authorization.isEmpty();
        Optional<CommitFiles> recorded =
                isPublic ? hub.commits().find(repository, commit, authorization) : Optional.empty();
        if (recorded.isPresent() && hub.isAllowed(repository.tree(commit))) {
            return recorded.get();
        }
        Optional<CommitFiles> files = listing.files(repository.tree(commit), commit, _ -> {});
        if (isPublic && recorded.isEmpty()) {
            files.ifPresent(list -> hub.commits().keep(repository, commit, list, authorization));
        }
        return files.orElseThrow(() -> new HubFailed.NeedsToken(
                "the file list of " + repository.name() + " is too large, or requires a token"));
    }

    /** Returns the list of a commit, as the hub shows it to this token; empty if it cannot be recorded. Fails if it has more pages. */
    public static Optional<CommitFiles> ifShort(
            Hub hub, HubRepository repository, String commit, String authorization, int pagesMax)
            throws HubFailed, InterruptedException {
        AtomicInteger opened = new AtomicInteger();
        Pages pages = path -> {
            if (opened.incrementAndGet() > pagesMax) {
                throw tooLarge(repository.name(), pagesMax + " pages");
            }
            return hub.askFor(new HubRead(path, false, Optional.of(authorization)));
        };
        return new ModelListing(repository, repository.name(), pages).files(repository.tree(commit), commit, _ -> {});
    }

    /** Returns the name that the hub has for a repository, which differs after a rename. Some mirrors state none. */
    public static String currentName(Hub hub, HubRepository repository, String revision, Optional<String> authorization)
            throws HubFailed, InterruptedException {
        ModelListing listing = new ModelListing(repository, repository.name(), pages(hub, authorization, _ -> {}));
        try (HubReply info = listing.open(repository.info(revision));
                JsonParser json = Mapper.JSON.createParser(info.body())) {
            json.nextToken();
            while (json.nextToken() == JsonToken.FIELD_NAME) {
                if (json.nextToken() == JsonToken.VALUE_STRING
                        && json.currentName().equals("id")) {
                    return json.getText();
                }
                json.skipChildren();
            }
            return repository.name();
        } catch (IOException e) {
            throw listing.unreadable(e);
        }
    }

    /** Resolves a revision. */
    RepositoryInfo info(String revision) throws HubFailed, InterruptedException {
        try (HubReply info = open(repository.info(revision))) {
            return RepositoryInfo.read(info.body())
                    .orElseThrow(() ->
                            new HubFailed(Reason.MALFORMED, "the hub's answer about " + name + " contains no commit"));
        } catch (IOException e) {
            throw unreadable(e);
        }
    }

    /**
     * Reads all pages.
     *
     * @return empty if the list cannot be recorded: it is too large, it is inconsistent, or its hashes are masked
     */
    Optional<CommitFiles> files(HubPath first, String commit, Reader reader) throws HubFailed, InterruptedException {
        CommitFiles.Builder files = new CommitFiles.Builder();
        Set<Digest> visited = new HashSet<>();
        Optional<HubPath> page = Optional.of(first);
        boolean isLocked = false;
        try {
            while (page.isPresent()) {
                if (!visited.add(Digest.of(page.get().text().getBytes(StandardCharsets.US_ASCII)))) {
                    throw new HubFailed(Reason.MALFORMED, "the pages of the file list of " + name + " form a loop");
                }
                if (visited.size() > PAGES_MAX) {
                    throw tooLarge(name, PAGES_MAX + " pages");
                }
                if (!isLocked && files.size() > SHORT_ENTRIES_MAX) {
                    LONG_LIST.lockInterruptibly();
                    isLocked = true;
                }
                try (HubReply list = open(page.get())) {
                    read(list, entry -> {
                        files.add(entry);
                        reader.accept(entry);
                    });
                    page = next(list);
                }
            }
            return HubPath.isCommit(commit) ? files.build(commit) : Optional.empty();
        } finally {
            if (isLocked) {
                LONG_LIST.unlock();
            }
        }
    }

    private void read(HubReply list, Reader reader) throws HubFailed {
        try (JsonParser json = Mapper.JSON.createParser(list.body())) {
            if (json.nextToken() != JsonToken.START_ARRAY) {
                throw new HubFailed(Reason.MALFORMED, "the hub's file list of " + name + " is not a JSON array");
            }
            while (json.nextToken() != JsonToken.END_ARRAY) {
                JsonNode entry = Mapper.JSON.readTree(json);
                String type = entry.path("type").asText();
                JsonNode lfs = entry.path("lfs");
                if (type.equals("file") || type.equals("directory")) {
                    reader.accept(new CommitFiles.Entry(
                            entry.path("path").asText(),
                            type.equals("directory"),
                            entry.path("size").asLong(),
                            entry.path("oid").asText(),
                            Digest.tryParse("sha256:" + lfs.path("oid").asText()),
                            lfs.isObject() ? Math.max(0, lfs.path("pointerSize").asInt()) : -1));
                }
            }
        } catch (IOException e) {
            throw unreadable(e);
        }
    }

    private Optional<HubPath> next(HubReply list) throws HubFailed {
        String link = list.headers().get("link");
        if (link == null) {
            return Optional.empty();
        }
        Matcher next = NEXT.matcher(link);
        try {
            return Optional.of(new HubPath(next.matches() ? next.group(1) : ""));
        } catch (IllegalArgumentException e) {
            throw new HubFailed(Reason.MALFORMED, "the next page of the file list of " + name + " has an invalid link");
        }
    }

    private HubReply open(HubPath path) throws HubFailed, InterruptedException {
        HubReply reply = pages.open(path);
        if (reply.status() != 200) {
            reply.close();
            throw unavailable(name, reply.status(), reply.headers());
        }
        return reply;
    }

    static HubFailed unavailable(String name, int status, Map<String, String> headers) {
        String answer = headers.getOrDefault("x-error-message", "status " + status);
        return switch (headers.getOrDefault("x-error-code", "")) {
            case "RevisionNotFound" ->
                new HubFailed(
                        Reason.NOT_FOUND,
                        "the hub has no such revision of " + name + ": check the branch, tag or commit");
            case "EntryNotFound" ->
                new HubFailed(Reason.NOT_FOUND, "the hub has no such file in " + name + " (" + answer + ")");
            case "GatedRepo" -> new HubFailed.NeedsToken("the hub requires a token for " + name + ": " + answer);
            default ->
                new HubFailed.NeedsToken(
                        name + " does not exist on the hub, or requires a token (" + answer + "): check the name");
        };
    }

    static HubFailed tooLarge(String name, String limit) {
        return new HubFailed(Reason.TOO_LARGE, "the file list of " + name + " exceeds the limit of " + limit);
    }

    private HubFailed unreadable(IOException e) {
        return e instanceof JsonProcessingException
                ? new HubFailed(Reason.MALFORMED, "the hub's answer about " + name + " is incomplete, or is not JSON")
                : new HubFailed(Reason.UNREACHABLE, "the hub's answer about " + name + " was cut short");
    }
}
