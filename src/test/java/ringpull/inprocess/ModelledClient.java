package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.blob.Digest;

/** One pull from a {@link ChangingRegistry}, by the rules with which a real client chooses between a mirror and the registry. */
final class ModelledClient {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Pattern REALM = Pattern.compile("realm=\"([^\"]+)\"");
    private static final Pattern CODE = Pattern.compile("\"code\":\"([A-Z_]+)\"");

    /** The mirror's responses, other than 200. */
    final List<Response> refusals = new ArrayList<>();

    private final HttpClient http;
    private final Kind kind;
    private final URI registry;
    private final String host;
    private final boolean hasLogin;
    private final Map<URI, String> tokens = new HashMap<>();
    private List<URI> servers;

    enum Kind {
        /** Tries each server for each request, and logs in at any of them. */
        CONTAINERD("containerd/v2.3.0"),
        /** Stays at the server that has sent the first manifest, and gives a mirror no login. */
        PODMAN("containers/5.42.1 (github.com/containers/image)"),
        /** The same, but it falls back for a layer after other codes. */
        DOCKER("docker/20.10.24");

        private final String agent;

        Kind(String agent) {
            this.agent = agent;
        }
    }

    /** @param status 0 if there is no connection */
    record Response(int status, Map<String, List<String>> headers, String body, String digest) {
        String code() {
            Matcher code = CODE.matcher(body);
            return code.find() ? code.group(1) : "";
        }

        String header(String name) {
            return String.join(",", headers.getOrDefault(name, List.of()));
        }
    }

    /** @param host the name of the node on which the client runs */
    ModelledClient(HttpClient http, Kind kind, Optional<URI> mirror, URI registry, String host, boolean hasLogin) {
        this.http = http;
        this.kind = kind;
        this.registry = registry;
        this.host = host;
        this.hasLogin = hasLogin;
        this.servers = mirror.map(first -> List.of(first, registry)).orElse(List.of(registry));
    }

    /** Returns the root's digest if the whole image has arrived. Wrong bytes fail the test. */
    Optional<String> pull(String repository, String reference) throws IOException, InterruptedException {
        Optional<String> root = kind == Kind.CONTAINERD ? resolve(repository, reference) : Optional.of(reference);
        if (root.isEmpty()) {
            return root;
        }
        for (URI server : servers) {
            Response manifest = send(server, "GET", repository, "manifests/" + root.get());
            if (manifest.status() == 200) {
                if (kind != Kind.CONTAINERD) {
                    servers = servers.subList(servers.indexOf(server), servers.size());
                }
                return hasParts(repository, manifest) ? Optional.of(manifest.digest()) : Optional.empty();
            }
        }
        return Optional.empty();
    }

    /** containerd repeats a refused digest under {@code /blobs/}. */
    private Optional<String> resolve(String repository, String reference) throws IOException, InterruptedException {
        for (String folder : reference.contains(":") ? List.of("manifests/", "blobs/") : List.of("manifests/")) {
            for (URI server : servers) {
                Response head = send(server, "HEAD", repository, folder + reference);
                if (head.status() == 200) {
                    return Optional.of(head.header("docker-content-digest"));
                }
            }
        }
        return Optional.empty();
    }

    private boolean hasParts(String repository, Response manifest) throws IOException, InterruptedException {
        JsonNode json = JSON.readTree(manifest.body());
        boolean isIndex = json.has("manifests");
        for (String digest : json.findValuesAsText("digest")) {
            Optional<Response> part = fetch(repository, isIndex, digest);
            if (part.isEmpty() || (isIndex && !hasParts(repository, part.get()))) {
                return false;
            }
        }
        return true;
    }

    private Optional<Response> fetch(String repository, boolean isManifest, String digest)
            throws IOException, InterruptedException {
        for (URI server : servers) {
            Response response = send(server, "GET", repository, (isManifest ? "manifests/" : "blobs/") + digest);
            if (response.status() == 200) {
                return Optional.of(response);
            }
            if (kind != Kind.CONTAINERD && (isManifest || !fallsBackForLayer(response))) {
                break;
            }
        }
        return Optional.empty();
    }

    /** Docker falls back after {@code UNAVAILABLE} too, but only after more than a minute, which counts as a failure here. */
    private boolean fallsBackForLayer(Response error) {
        return kind == Kind.DOCKER
                ? Set.of("UNSUPPORTED", "DENIED", "BLOB_UNKNOWN").contains(error.code())
                : error.status() >= 500
                        || Set.of("BLOB_UNKNOWN", "TOOMANYREQUESTS").contains(error.code());
    }

    /** Sends a request, and repeats it once with a new token after a challenge. */
    Response send(URI server, String method, String repository, String path) throws IOException, InterruptedException {
        boolean isMirror = !server.equals(registry);
        String target = !isMirror
                ? repository + "/" + path
                : kind == Kind.CONTAINERD
                        ? repository + "/" + path + "?ns=" + ChangingRegistry.NAME
                        : ChangingRegistry.NAME + "/" + repository + "/" + path;
        URI url = server.resolve("/v2/" + target);
        Response response = exchange(method, url, tokens.getOrDefault(server, ""));
        Matcher realm = REALM.matcher(response.header("www-authenticate"));
        if (response.status() == 401 && realm.find() && (kind == Kind.CONTAINERD || !isMirror)) {
            if (isMirror) {
                refusals.add(response);
            }
            Response token = exchange("GET", URI.create(realm.group(1)), hasLogin ? "Basic " + login(host) : "");
            if (token.status() != 200) {
                return token;
            }
            tokens.put(
                    server,
                    "Bearer " + JSON.readTree(token.body()).path("token").asText());
            response = exchange(method, url, tokens.getOrDefault(server, ""));
        }
        if (response.status() == 200 && method.equals("GET") && path.matches("(manifests|blobs)/sha256:.*")) {
            assertThat(path).as("the bytes from %s", server).endsWith(response.digest());
        } else if (response.status() != 200 && isMirror) {
            assertThat(response.status()).as("the mirror's response to %s", url).isPositive();
            refusals.add(response);
        }
        return response;
    }

    /** The login of the user on a host, in Base64. */
    static String login(String host) {
        return Base64.getEncoder().encodeToString((ChangingRegistry.USER + "-" + host + ":password").getBytes(UTF_8));
    }

    private Response exchange(String method, URI url, String authorization) throws InterruptedException {
        HttpRequest.Builder request = HttpRequest.newBuilder(url)
                .timeout(LocalRing.CEILING)
                .method(method, HttpRequest.BodyPublishers.noBody())
                .headers("User-Agent", kind.agent, ChangingRegistry.HOST_HEADER, host);
        if (!authorization.isEmpty()) {
            request.header("Authorization", authorization);
        }
        try {
            HttpResponse<byte[]> response = http.send(request.build(), HttpResponse.BodyHandlers.ofByteArray());
            return new Response(
                    response.statusCode(),
                    response.headers().map(),
                    new String(response.body(), UTF_8),
                    Digest.of(response.body()).toString());
        } catch (IOException e) {
            return new Response(0, Map.of(), e.toString(), "");
        }
    }
}
