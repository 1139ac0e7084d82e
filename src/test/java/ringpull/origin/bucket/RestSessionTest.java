package ringpull.origin.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Reference;
import ringpull.core.files.PathFilter;
import ringpull.origin.azure.AzureStorage;
import ringpull.origin.http.HostileServer;

/** Answers of Google's and Azure's storage that their emulators do not send. */
class RestSessionTest {
    private static final String SIGNATURE = "the-signature-of-the-login";

    /** Azure's API at the address of a test's server. */
    private record LocalApi(String url) implements RestSession.Api {
        @Override
        public String bucketUrl(Reference.Bucket name) {
            return url;
        }

        @Override
        public String listingQuery(String prefix, String token) {
            return new AzureStorage().listingQuery(prefix, token);
        }

        @Override
        public BucketStore.Page page(byte[] listing) {
            return new AzureStorage().page(listing);
        }

        @Override
        public String rights() {
            return "the rights";
        }
    }

    private static BucketFiles list(String key, HostileServer.Handler handler)
            throws IOException, InterruptedException {
        Reference.Bucket name = new Reference.Bucket("https://team.blob.core.windows.net/models/" + key);
        try (HostileServer server = HostileServer.plain(handler);
                RestSession session = new RestSession(
                        new LocalApi("http://127.0.0.1:" + server.port() + "/models"),
                        new CloudHttp(CloudHttp.environment(Map.of())),
                        () -> new Renewing.Issued<>(new BucketLogin("", "sig=" + SIGNATURE, ""), Duration.ZERO),
                        false,
                        "Log in")) {
            return BucketFiles.of(name, PathFilter.ALL, session.open(name));
        }
    }

    private static byte[] error(String message) {
        return ("<Error><Code>PreconditionFailed</Code><Message>" + message + "</Message></Error>").getBytes(UTF_8);
    }

    @Test
    void aRefusalOfTheObjectAndTheFolderHasItsReasonOnce() {
        assertThatThrownBy(() -> list(
                        "m",
                        (request, out) -> HostileServer.send(
                                out,
                                412,
                                request.method().equals("HEAD") ? new byte[0] : error(SIGNATURE + " needs more."))))
                .isInstanceOf(BucketSession.Refused.class)
                .hasMessage("https://team.blob.core.windows.net/models/m is refused"
                        + " (412 PreconditionFailed: *** needs more)");
    }

    private static BucketFiles listBlobs(String... blobs) throws IOException, InterruptedException {
        String page = "<EnumerationResults><Blobs>" + String.join("", blobs) + "</Blobs></EnumerationResults>";
        return list("m/", (_, out) -> HostileServer.send(out, 200, page.getBytes(UTF_8)));
    }

    private static String blob(String key, String properties, String metadata) {
        return "<Blob><Name>m/%s</Name><Properties><Etag>1</Etag><Content-Length>0</Content-Length>%s</Properties>%s</Blob>"
                .formatted(key, properties, metadata);
    }

    @Test
    void directoriesAndMarkersBecomeEmptyFoldersOfTheSameVersion() throws Exception {
        BucketFiles listed = listBlobs(
                blob("file", "", ""),
                blob("directory", "<ResourceType>directory</ResourceType>", ""),
                blob("marked", "", "<Metadata><hdi_isfolder>true</hdi_isfolder></Metadata>"),
                blob("parent", "", ""),
                blob("parent/1/", "", ""));

        assertThat(listed.files()).extracting(BucketObject::fileName).containsExactly("file");
        assertThat(listed.emptyFolders()).containsExactly("directory", "marked", "parent/1");
        assertThat(listed.version())
                .as("0.6.0 took the markers without a slash for files")
                .isEqualTo(listBlobs(blob("file", "", ""), blob("marked", "", ""), blob("parent", "", ""))
                        .version());
    }
}
