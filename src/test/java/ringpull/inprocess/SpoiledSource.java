package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import ringpull.core.blob.Digest;
import ringpull.core.tls.TestCertificates;
import ringpull.origin.Origin;
import ringpull.origin.http.HostileServer;
import ringpull.origin.hub.ModelHub;

/** The kinds of sources. Each serves one model behind a {@link SpoilingFront}, and can move its name to a second version. */
enum SpoiledSource {
    /** With a token server, and a CDN for blobs. */
    REGISTRY {
        @Override
        Pull start(SpoilingFront front, Path folder) throws IOException {
            TenantRegistry registry = front.keep(new TenantRegistry());
            URI cdn = front.serve("cdn", (request, out) -> {
                Map<String, String> headers = new HashMap<>(request.headers());
                headers.put("authorization", "Bearer anonymous");
                SpoilingFront.forward(
                        registry.url(),
                        new HostileServer.Request(request.method(), request.target(), headers, ""),
                        out);
            });
            URI api = front.replace(registry.url(), front.serve("registry", (request, out) -> {
                if (request.target().contains("/blobs/")
                        && request.header("authorization").isPresent()) {
                    HostileServer.send(out, 307, "Location: " + cdn + request.target());
                } else {
                    SpoilingFront.forward(registry.url(), request, out);
                }
            }));
            push(registry, FIRST);
            front.onMove(() -> push(registry, SECOND));
            return new Pull(
                    List.of("models.test/public/model:v1"),
                    "[[registry]]\nname = 'models.test'\nendpoints = ['" + api + "']",
                    Map.of());
        }
    },

    HUB {
        @Override
        Pull start(SpoilingFront front, Path folder) throws IOException {
            ModelHub first = front.keep(new ModelHub());
            ModelHub second = front.keep(new ModelHub());
            FIRST.forEach(first::with);
            SECOND.forEach((path, file) -> second.commit("e".repeat(40), path, file));
            AtomicBoolean hasMoved = new AtomicBoolean();
            front.onMove(() -> hasMoved.set(true));
            URI api = front.serve("hub", (request, out) -> {
                boolean isFirst = !hasMoved.get() || request.target().contains(ModelHub.COMMIT);
                SpoilingFront.forward(isFirst ? first.url() : second.url(), request, out);
            });
            for (ModelHub hub : List.of(first, second)) {
                front.replace(hub.url(), api);
                front.before("storage", URI.create(hub.storageUrl("")));
            }
            return new Pull(List.of("hf://" + ModelHub.MODEL), "[hub]\nendpoints = ['" + api + "']", Map.of());
        }
    },

    URL {
        @Override
        Pull start(SpoilingFront front, Path folder) throws IOException {
            WebServer server = front.keep(new WebServer());
            server.file = FIRST_WEIGHTS;
            front.onMove(() -> server.file = SECOND_WEIGHTS);
            URI web = front.before("web", URI.create("http://" + server.host()));
            return new Pull(List.of(web + "/" + WEIGHTS), table(web), Map.of());
        }
    },

    /** With a role from STS. The SDK takes its settings from system properties, so only one such source can exist at a time. */
    S3 {
        @Override
        Pull start(SpoilingFront front, Path folder) throws IOException {
            URI store = front.before("s3", bucket(front, page -> page));
            URI sts = front.serve("sts", (_, out) -> HostileServer.send(out, 200, """
                <AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
                <AccessKeyId>role</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>
                <Expiration>2100-01-01T00:00:00Z</Expiration>
                </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>
                """.getBytes(UTF_8)));
            Map<String, Object> settings = Map.of(
                    "aws.disableEc2Metadata",
                    true,
                    "aws.endpointUrlS3",
                    store,
                    "aws.endpointUrlSts",
                    sts,
                    "aws.endpointUrl",
                    sts,
                    "aws.region",
                    "us-east-1",
                    "aws.profile",
                    "default",
                    "aws.configFile",
                    folder.resolve("none"),
                    "aws.sharedCredentialsFile",
                    folder.resolve("none"),
                    "aws.roleArn",
                    "arn:aws:iam::123456789012:role/reader",
                    "aws.webIdentityTokenFile",
                    Files.writeString(folder.resolve("token"), "token"));
            settings.forEach((name, value) -> System.setProperty(name, value.toString()));
            front.keep(() -> settings.keySet().forEach(System::clearProperty));
            return new Pull(List.of(FILTER, "s3://models/m/"), table(store), Map.of());
        }
    },

    GOOGLE {
        @Override
        Pull start(SpoilingFront front, Path folder) throws Exception {
            CloudTokens tokens = new CloudTokens();
            Path key = Files.write(folder.resolve("key.json"), tokens.keyFile());
            return cloud(
                    front,
                    folder,
                    "gs://models/m/",
                    List.of(Clouds.GOOGLE, "oauth2.googleapis.com"),
                    tokens,
                    bucket(front, page -> page.replace("%2F", "/")),
                    Map.of("GOOGLE_APPLICATION_CREDENTIALS", key.toString()));
        }
    },

    AZURE {
        @Override
        Pull start(SpoilingFront front, Path folder) throws Exception {
            CloudTokens tokens = new CloudTokens();
            Path token = Files.writeString(folder.resolve("token"), tokens.ofPod("reader", CloudTokens.AZURE_AUDIENCE));
            return cloud(
                    front,
                    folder,
                    "https://" + Clouds.AZURE + "/models/m/",
                    List.of(Clouds.AZURE, "login.microsoftonline.com"),
                    tokens,
                    bucket(front, SpoiledSource::azurePage),
                    Map.of(
                            "AZURE_FEDERATED_TOKEN_FILE",
                            token.toString(),
                            "AZURE_TENANT_ID",
                            "tenant",
                            "AZURE_CLIENT_ID",
                            CloudTokens.AZURE_CLIENT));
        }
    };

    static final String WEIGHTS = "weights.bin";

    /** Large enough for a swarm. */
    static final int WEIGHTS_BYTES = (int) Origin.SMALL_FILE_BYTES + LocalRing.MIB + 17;

    private static final byte[] FIRST_WEIGHTS =
            KnownBlob.random(1, WEIGHTS_BYTES).bytes();
    private static final byte[] SECOND_WEIGHTS =
            KnownBlob.random(2, WEIGHTS_BYTES).bytes();
    private static final Map<String, byte[]> FIRST = files(FIRST_WEIGHTS, 1);
    private static final Map<String, byte[]> SECOND = files(SECOND_WEIGHTS, 2);

    /** Excludes the objects that only fill the first page of a listing. */
    private static final String FILTER = "--exclude=*.md";

    /**
     * @param arguments of {@code ringpull pull}
     * @param tables of each node's configuration
     * @param environment of the command
     */
    record Pull(List<String> arguments, String tables, Map<String, String> environment) {}

    /** Starts the servers, which the front closes. */
    abstract Pull start(SpoilingFront front, Path folder) throws Exception;

    /** The digests of the files that a pull must write, before or after the move. */
    Map<String, Digest> expected(boolean hasMoved) {
        return (hasMoved ? SECOND : FIRST)
                .entrySet().stream()
                        .filter(file -> this != URL || file.getKey().equals(WEIGHTS))
                        .collect(Collectors.toMap(Map.Entry::getKey, file -> Digest.of(file.getValue())));
    }

    /** Whether the first version can still be read after a move. */
    boolean keepsVersions() {
        return this == REGISTRY || this == HUB;
    }

    boolean isBucket() {
        return this == S3 || this == GOOGLE || this == AZURE;
    }

    private static Map<String, byte[]> files(byte[] weights, int version) {
        return new TreeMap<>(
                Map.of(WEIGHTS, weights, "config.json", ("{\"version\": " + version + "}").getBytes(UTF_8)));
    }

    private static String table(URI server) {
        return "[[registry]]\nname = '" + server.getAuthority() + "'";
    }

    private static void push(BlobRegistry registry, Map<String, byte[]> files) {
        List<String> layers = files.entrySet().stream()
                .map(file -> """
                    {"mediaType": "application/octet-stream", "digest": "%s", "size": %d,
                     "annotations": {"org.opencontainers.image.title": "%s"}}
                    """.formatted(registry.add(file.getValue()), file.getValue().length, file.getKey()))
                .toList();
        registry.tag("v1", """
            {"schemaVersion": 2, "mediaType": "%s", "artifactType": "application/vnd.unknown.artifact.v1",
             "config": {"mediaType": "application/vnd.oci.empty.v1+json", "digest": "%s", "size": 2}, "layers": %s}
            """.formatted(BlobRegistry.MANIFEST_TYPE, registry.add("{}".getBytes(UTF_8)), layers)
                .getBytes(UTF_8));
    }

    /** Both files are on the second page, because a listing of several pages is no snapshot of a folder. */
    private static URI bucket(SpoilingFront front, UnaryOperator<String> pages) throws IOException {
        ObjectStore store = front.keep(new ObjectStore());
        store.pages = pages;
        for (int i = 0; i < 4; i++) {
            store.objects.put("m/" + i + ".md", new byte[1]);
        }
        FIRST.forEach((path, file) -> store.objects.put("m/" + path, file));
        front.onMove(() -> SECOND.forEach((path, file) -> store.objects.put("m/" + path, file)));
        return URI.create("http://" + store.host());
    }

    private static String azurePage(String page) {
        return page.replace("%2F", "/")
                .replace("ListBucketResult", "EnumerationResults")
                .replaceAll(
                        "<Contents><Key>(.*?)</Key><Size>(\\d+)</Size><ETag>(.*?)</ETag>.*?</Contents>",
                        "<Blob><Name>$1</Name><Properties><Content-Length>$2</Content-Length><Etag>$3</Etag></Properties></Blob>")
                .replaceFirst("<Blob>.*</Blob>", "<Blobs>$0</Blobs>")
                .replace("NextContinuationToken", "NextMarker");
    }

    /** @param hosts of the store and of the token server */
    private static Pull cloud(
            SpoilingFront front,
            Path folder,
            String name,
            List<String> hosts,
            CloudTokens tokens,
            URI store,
            Map<String, String> login)
            throws Exception {
        TestCertificates certificates = TestCertificates.in(folder);
        String proxy = front.proxy(certificates.issue("cloud", hosts.toArray(String[]::new)), (request, out) -> {
            if (!request.header("host").orElseThrow().equals(hosts.getFirst())) {
                tokens.answer(request, out);
            } else if (request.header("authorization").isEmpty()) {
                HostileServer.send(out, 401);
            } else {
                String target = request.target().replace("&marker=", "&continuation-token=");
                SpoilingFront.forward(
                        store, new HostileServer.Request(request.method(), target, request.headers(), ""), out);
            }
        });
        Map<String, String> environment = new HashMap<>(login);
        environment.putAll(
                Map.of("HTTPS_PROXY", proxy, "SSL_CERT_FILE", certificates.ca().toString(), "NO_GCE_CHECK", "true"));
        return new Pull(
                List.of(FILTER, name),
                "[[registry]]\nname = '%s'\nproxy = '%s'\nca = '%s'"
                        .formatted(hosts.getFirst(), proxy, certificates.ca()),
                environment);
    }
}
