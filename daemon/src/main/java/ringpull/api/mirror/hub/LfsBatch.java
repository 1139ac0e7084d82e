package ringpull.api.mirror.hub;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.catalog.grant.HubGrants;
import ringpull.catalog.hub.HubFailed;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.MemoryBudget;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.text.Mapper;
import ringpull.origin.http.HttpBody;
import ringpull.origin.hub.CommitFiles;
import ringpull.origin.hub.HubReply;
import ringpull.origin.hub.HubRepository;
import ringpull.origin.hub.HubWrite;

/**
 * A batch request of git-lfs, which asks where to download large files. The hub answers it, and so decides who may read. Its links
 * to the hub's storage are replaced with the files' URLs on this node. A file that is not in the requested branch keeps its link.
 */
record LfsBatch(HubRepository repository, String endpoint, Optional<String> authorization) {
    private static final FoldedLog log = FoldedLog.of(LfsBatch.class);
    private static final Pattern PATH =
            Pattern.compile("(?:(datasets|spaces|kernels)/)?([^/?]+?(?:/[^/?]+?)?)(?:\\.git)?/info/lfs/objects/batch");

    /** The limit for a request and for a response. A batch has 100 objects. */
    private static final int BYTES_MAX = 512 << 10;

    /** Both documents, with their parsed forms. */
    private static final int MEMORY_BYTES = 8 * BYTES_MAX;

    /** Lists the files of a revision. */
    interface Lists {
        CommitFiles of(String revision) throws HubFailed, InterruptedException;
    }

    LfsBatch {
        authorization = authorization.map(LfsBatch::asBearer);
    }

    /** Returns the repository of a batch request; empty for any other write. */
    static Optional<HubRepository> repository(HubWrite write) {
        Matcher path = PATH.matcher(write.path().text());
        return path.matches()
                ? Optional.of(new HubRepository(Objects.requireNonNullElse(path.group(1), "models"), path.group(2)))
                : Optional.empty();
    }

    /** Answers for a repository that a signature policy enforces. The hub is not asked, so none of its links reaches the client. */
    static HubReply signed(HubRequest hubRequest, HubRepository repository, Lists signed, Timeouts timeouts)
            throws HubFailed, IOException, InterruptedException {
        try (var _ = MemoryBudget.current().reserve(MEMORY_BYTES, timeouts.of(Wait.LFS_MEMORY))) {
            JsonNode request = parse(
                    hubRequest.write().orElseThrow().body().content().get().readNBytes(BYTES_MAX));
            if (!request.path("operation").asText().equals("download")) {
                throw new HubFailed(Reason.UNSIGNED, "the signature policy allows only downloads from this repository");
            }
            String endpoint =
                    hubRequest.endpoint().orElseThrow(() -> new HubFailed(Reason.UNSIGNED, HubRequest.NO_ENDPOINT));
            ObjectNode batch = Mapper.JSON.createObjectNode().put("transfer", "basic");
            Map<String, ObjectNode> objects = new HashMap<>();
            for (JsonNode wanted : request.path("objects")) {
                objects.computeIfAbsent(
                        wanted.path("oid").asText(),
                        oid -> batch.withArray("objects")
                                .addObject()
                                .put("oid", oid)
                                .put("size", wanted.path("size").asLong()));
            }
            new LfsBatch(repository, endpoint, hubRequest.read().authorization())
                    .redirect(objects, signed.of(revision(request)));
            objects.values()
                    .forEach(object -> object.putObject("error")
                            .put("code", 403)
                            .put(
                                    "message",
                                    "Ringpull: the signature policy refuses a file that model.sig does not list"));
            byte[] json = Mapper.JSON.writeValueAsBytes(batch);
            return new HubReply(
                    200,
                    Map.of(
                            "content-type",
                            "application/vnd.git-lfs+json",
                            "content-length",
                            Integer.toString(json.length)),
                    new ByteArrayInputStream(json),
                    Optional.empty());
        }
    }

    private static String revision(JsonNode request) {
        String ref = request.at("/ref/name").asText("").replaceFirst("^refs/(heads|tags)/", "");
        return ref.isEmpty() || ref.equals("HEAD") ? "main" : ref;
    }

    /** Forwards a write to the hub. Only the response to a batch request is changed. */
    static HubReply forward(HubRequest hubRequest, HubWrite write, HubGrants hub, Timeouts timeouts)
            throws HubFailed, IOException, InterruptedException {
        Optional<HubRepository> repository = repository(write);
        HttpBody body = write.body();
        if (repository.isEmpty()
                || hubRequest.endpoint().isEmpty()
                || body.lengthBytes() <= 0
                || body.lengthBytes() > BYTES_MAX) {
            return hub.write(write);
        }
        try (var _ = MemoryBudget.current().reserve(MEMORY_BYTES, timeouts.of(Wait.LFS_MEMORY))) {
            byte[] request = body.content().get().readAllBytes();
            HttpBody again = new HttpBody(body.mediaType(), request.length, () -> new ByteArrayInputStream(request));
            HubReply reply = hub.write(new HubWrite(write.method(), write.path(), write.headers(), again));
            try {
                return reply.status() == 200
                        ? new LfsBatch(
                                        repository.get(),
                                        hubRequest.endpoint().get(),
                                        hubRequest.read().authorization())
                                .redirect(request, reply, hub)
                        : reply;
            } catch (IOException | InterruptedException | RuntimeException e) {
                reply.close();
                throw e;
            }
        }
    }

    /** git sends the token as a password. */
    static String asBearer(String header) {
        if (!header.startsWith("Basic ")) {
            return header;
        }
        try {
            String login = new String(
                    Base64.getDecoder().decode(header.substring("Basic ".length())), StandardCharsets.ISO_8859_1);
            return login.matches("[^:]*:[!-~]+") ? "Bearer " + login.substring(login.indexOf(':') + 1) : header;
        } catch (IllegalArgumentException e) {
            return header;
        }
    }

    private HubReply redirect(byte[] request, HubReply reply, HubGrants hub) throws IOException, InterruptedException {
        byte[] original = reply.body().readNBytes(BYTES_MAX);
        JsonNode batch = parse(original);
        Map<String, ObjectNode> objects = new HashMap<>();
        for (JsonNode object : batch.path("objects")) {
            if (object.at("/actions/download").isObject()
                    && batch.path("transfer").asText("basic").equals("basic")) {
                objects.put(object.path("oid").asText(), (ObjectNode) object);
            }
        }
        if (objects.isEmpty()) {
            InputStream whole = new SequenceInputStream(new ByteArrayInputStream(original), reply.body());
            return new HubReply(reply.status(), reply.headers(), whole, Optional.empty());
        }
        reply.close();
        for (String revision : new LinkedHashSet<>(List.of(revision(parse(request)), "main"))) {
            try {
                if (!objects.isEmpty()) {
                    redirect(objects, hub.files(repository, revision, authorization));
                }
            } catch (HubFailed | IllegalArgumentException e) {
                log.info(
                        "cannot list the files of {} for git-lfs: {}",
                        repository.name(),
                        String.valueOf(e.getMessage()));
            }
        }
        if (!objects.isEmpty()) {
            log.info(
                    "git-lfs downloads {} files from the hub itself: they were not found in the list of {}",
                    objects.size(),
                    repository.name());
        }
        byte[] changed = Mapper.JSON.writeValueAsBytes(batch);
        Map<String, String> headers = new HashMap<>(reply.headers());
        headers.put("content-length", Integer.toString(changed.length));
        headers.remove("etag");
        return new HubReply(reply.status(), headers, new ByteArrayInputStream(changed), Optional.empty());
    }

    /** Changes the objects that are files of this revision, and removes them from the map. */
    private void redirect(Map<String, ObjectNode> objects, CommitFiles files) {
        for (CommitFiles.Entry entry : files.entries()) {
            ObjectNode object = objects.remove(entry.digest().map(Digest::hex).orElse("none"));
            if (object != null) {
                String href = endpoint + repository.file(files.commit(), entry.path());
                ObjectNode download = object.put("authenticated", true)
                        .putObject("actions")
                        .putObject("download")
                        .put("href", href);
                authorization.ifPresent(header -> download.putObject("header").put("Authorization", header));
            }
        }
    }

    private static JsonNode parse(byte[] json) {
        try {
            return Mapper.JSON.readTree(json);
        } catch (IOException e) {
            return Mapper.JSON.missingNode();
        }
    }
}
