package ringpull.origin.oci;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.URI;
import java.util.List;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.config.Config;
import ringpull.origin.http.HostileServer;
import ringpull.origin.http.HttpFixture;

/** Hostile registries, and an origin in the test's own surroundings. */
abstract class HostileFixture extends HttpFixture {
    static final String PATH = "team/image";
    static final String TYPE = "application/vnd.oci.image.manifest.v1+json";
    static final Digest DIGEST = Digest.of(BYTES);
    static final byte[] MANIFEST = "{\"schemaVersion\":2}".getBytes(UTF_8);
    static final Digest MANIFEST_DIGEST = Digest.of(MANIFEST);
    static final Config.Credential LOGIN = new Config.Credential("puller", "s3cret");
    static final String BASIC = "Basic cHVsbGVyOnMzY3JldA==";

    OciOrigin origin(Config.Registry... registries) throws IOException {
        return closing(new OciOrigin(List.of(registries), httpEnvironment()));
    }

    static Config.Registry registry(String name, URI... endpoints) {
        return registry(name, Optional.empty(), Optional.empty(), endpoints);
    }

    static Config.Registry withLogin(String name, URI... endpoints) {
        return registry(name, Optional.of(LOGIN), Optional.empty(), endpoints);
    }

    static Config.Registry registry(
            String name, Optional<Config.Credential> login, Optional<URI> tokenRealm, URI... endpoints) {
        return new Config.Registry(
                name,
                List.of(endpoints),
                login,
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                tokenRealm,
                Optional.empty(),
                Config.Access.AUTO,
                false);
    }

    static Repository repository(String registry) {
        return new Repository(registry, PATH);
    }

    /** Answers a manifest request as a good registry does. */
    static void sendManifest(HostileServer.Request request, java.io.OutputStream out) throws IOException {
        String[] headers = {"Content-Type: " + TYPE, "Docker-Content-Digest: " + MANIFEST_DIGEST};
        if (request.method().equals("HEAD")) {
            HostileServer.head(out, 200, headers);
            out.write(("Content-Length: " + MANIFEST.length + "\r\n\r\n").getBytes(UTF_8));
        } else {
            HostileServer.send(out, 200, MANIFEST, headers);
        }
    }
}
