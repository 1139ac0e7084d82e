package ringpull.bench;

import com.google.common.collect.Maps;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import ringpull.bench.FarServer.Reply;
import ringpull.bench.FarServer.Request;
import ringpull.origin.hub.ModelHub;

/**
 * A model hub with generated models. As on huggingface.co, a small file is a redirect within the hub, and the weights are in a storage
 * that serves them by signed URLs and by Xet.
 */
final class FarHub {
    private static final String NAME = "hub.test";
    private static final String STORAGE = "storage.test";
    static final List<String> HOSTS = List.of(NAME, STORAGE);
    static final URI URL = URI.create("https://" + NAME);

    private static final String STORAGE_URL = "https://" + STORAGE;
    private static final String COMMIT = "0123456789abcdef0123456789abcdef01234567";
    private static final List<String> REVISIONS = List.of("main", COMMIT);
    private static final String EXPIRES = "4000000000";
    private static final int XET_CHUNK_BYTES = 128 << 10;
    private static final Map<String, Integer> SMALL_FILES = Map.of(
            "README.md", 800,
            ".gitattributes", 800,
            "config.json", 800,
            "generation_config.json", 800,
            "special_tokens_map.json", 800,
            "tokenizer_config.json", 800,
            "tokenizer.json", 700_000,
            "vocab.json", 230_000,
            "merges.txt", 100_000);

    /** By path. */
    private final Map<String, Function<Request, Reply>> routes = new ConcurrentHashMap<>();

    Reply answer(Request request) {
        return routes.getOrDefault(request.path(), _ -> Reply.empty(404, Map.of()))
                .apply(request);
    }

    /** Adds a new model with nine small files and these shards, and returns its name. */
    String publish(int shards, int shardBytes) {
        return publish(Maps.transformValues(SMALL_FILES, bytes -> Content.random(bytes, bytes)), shards, shardBytes);
    }

    /** The same with other small files, each of which has one piece. */
    String publish(Map<String, Content> small, int shards, int shardBytes) {
        String model = "team/model" + ThreadLocalRandom.current().nextInt(Integer.MAX_VALUE);
        List<String> names = new ArrayList<>(small.keySet());
        List<String> tree = new ArrayList<>();
        small.forEach((name, file) -> tree.add(addSmallFile(model, name, file)));
        for (int i = 1; i <= shards; i++) {
            // HubLoader checks the size with which the name begins.
            String number = shards == 1 ? "" : Bench.format("-%05d-of-%05d", i, shards);
            names.add(shardBytes + "-model" + number + ".safetensors");
            tree.add(addShard(model, names.getLast(), shardBytes));
        }
        String info = Bench.format(
                "{\"id\":\"%s\",\"sha\":\"%s\",\"private\":false,\"gated\":false,\"siblings\":%s}",
                model,
                COMMIT,
                names.stream().map(name -> "{\"rfilename\":\"" + name + "\"}").toList());
        Reply xetToken = new Reply(
                200,
                Map.of("X-Xet-Cas-Url", STORAGE_URL, "X-Xet-Access-Token", "t", "X-Xet-Token-Expiration", EXPIRES),
                Content.of("{\"accessToken\":\"t\",\"exp\":" + EXPIRES + ",\"casUrl\":\"" + STORAGE_URL + "\"}"));
        String api = "/api/models/" + model;
        routes.put(api, _ -> Reply.json(info));
        for (String revision : REVISIONS) {
            routes.put(api + "/revision/" + revision, _ -> Reply.json(info));
            routes.put(api + "/tree/" + revision, _ -> Reply.json(tree.toString()));
            routes.put(api + "/xet-read-token/" + revision, _ -> xetToken);
        }
        return model;
    }

    /** Returns the file's entry in the tree. */
    private String addSmallFile(String model, String name, Content file) {
        String oid = ModelHub.gitName(file.pieces().getFirst());
        String etag = "\"" + oid + "\"";
        String cached = "/api/resolve-cache/models/" + model + "/" + COMMIT + "/" + name;
        Map<String, String> headers =
                Map.of("X-Repo-Commit", COMMIT, "X-Linked-Etag", etag, "Location", cached + "?etag=%22" + oid + "%22");
        resolve(model, name, Reply.empty(307, headers));
        routes.put(cached, request -> Reply.file(request, Map.of("X-Repo-Commit", COMMIT, "ETag", etag), file));
        return Bench.format("{\"type\":\"file\",\"oid\":\"%s\",\"size\":%d,\"path\":\"%s\"}", oid, file.size(), name);
    }

    /** Returns the shard's entry in the tree. */
    private String addShard(String model, String name, int bytes) {
        Content file = Content.random(bytes, XET_CHUNK_BYTES);
        String hex = file.digest().hex();
        String xetHash = new StringBuilder(hex).reverse().toString(); // hf_xet does not check it
        Map<String, String> headers = Map.of(
                "X-Repo-Commit",
                COMMIT,
                "X-Linked-Etag",
                "\"" + hex + "\"",
                "X-Linked-Size",
                Integer.toString(bytes),
                "X-Xet-Hash",
                xetHash,
                "Link",
                "<" + URL + "/api/models/" + model + "/xet-read-token/" + COMMIT + ">; rel=\"xet-auth\"",
                "Location",
                STORAGE_URL + "/" + hex + "?Expires=" + EXPIRES + "&Signature=bench");
        resolve(model, name, Reply.empty(302, headers));
        routes.put("/" + hex, request -> Reply.file(request, Map.of("ETag", "\"" + xetHash + "\""), file));
        addXorb(xetHash, file);
        return Bench.format(
                "{\"type\":\"file\",\"oid\":\"%1$.40s\",\"size\":%2$d,\"path\":\"%3$s\",\"xetHash\":\"%4$s\","
                        + "\"lfs\":{\"oid\":\"%1$s\",\"size\":%2$d,\"pointerSize\":134}}",
                hex, bytes, name, xetHash);
    }

    private void resolve(String model, String name, Reply reply) {
        REVISIONS.forEach(revision -> routes.put("/" + model + "/resolve/" + revision + "/" + name, _ -> reply));
    }

    /** Serves the file as one xorb, Xet's container of chunks. A chunk's header has its length before and after compression. */
    private void addXorb(String hash, Content file) {
        List<byte[]> pieces = new ArrayList<>();
        for (byte[] chunk : file.pieces()) {
            byte low = (byte) chunk.length;
            byte middle = (byte) (chunk.length >> 8);
            byte high = (byte) (chunk.length >> 16);
            pieces.add(new byte[] {0, low, middle, high, 0, low, middle, high});
            pieces.add(chunk);
        }
        Content xorb = new Content(pieces);
        String terms = Bench.format("""
            "terms":[{"hash":"%1$s","unpacked_length":%2$d,"range":{"start":0,"end":%3$d}}],
            "fetch_info":{"%1$s":[{"range":{"start":0,"end":%3$d},"url":"%4$s/xorbs/%1$s","url_range":{"start":0,"end":%5$d}}]}
            """, hash, file.size(), file.pieces().size(), STORAGE_URL, xorb.size() - 1);
        routes.put("/xorbs/" + hash, request -> Reply.file(request, Map.of(), xorb));
        routes.put(
                "/v1/reconstructions/" + hash,
                request -> request.from() >= file.size()
                        ? Reply.empty(416, Map.of())
                        : Reply.json("{\"offset_into_first_range\":" + request.from() + "," + terms + "}"));
    }
}
