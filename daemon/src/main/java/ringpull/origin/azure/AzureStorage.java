package ringpull.origin.azure;

import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.function.Supplier;
import ringpull.core.blob.Reference;
import ringpull.origin.bucket.BucketLogin;
import ringpull.origin.bucket.BucketSession;
import ringpull.origin.bucket.BucketStore;
import ringpull.origin.bucket.CloudHttp;
import ringpull.origin.bucket.PodCredentials;
import ringpull.origin.bucket.RestSession;
import ringpull.origin.bucket.TokenServers;
import ringpull.origin.bucket.XmlElement;

/** Azure's Blob service. */
public final class AzureStorage implements RestSession.Api {

    /** Uses this user's SAS, workload identity or {@code az login}. */
    public static BucketSession ofHost(Map<String, String> variables) {
        CloudHttp http = new CloudHttp(CloudHttp.environment(variables));
        return new RestSession(
                new AzureStorage(),
                http,
                BucketLogin.orAnonymous(() -> new AzureLogin(http).ofHost(variables)),
                true,
                "Run az login, or set " + AzureLogin.SAS + "; sudo drops it without -E");
    }

    /** Takes only proxies and CAs from the variables. */
    public static BucketSession ofPod(
            Map<String, String> variables, TokenServers servers, Supplier<PodCredentials> pod) {
        CloudHttp http = new CloudHttp(CloudHttp.environment(variables));
        return new RestSession(
                new AzureStorage(),
                http,
                () -> new AzureLogin(http).ofPod(servers, pod.get()),
                pod.get().identity().isEmpty()
                        && pod.get().secret(AzureLogin.SAS).isEmpty(),
                "Set the volume's attribute identity to a client ID, or name a Secret with the key " + AzureLogin.SAS
                        + " in its nodePublishSecretRef");
    }

    @Override
    public String bucketUrl(Reference.Bucket name) {
        return name.withKey("").text().replaceFirst("/$", "");
    }

    @Override
    public String listingQuery(String prefix, String token) {
        return "restype=container&comp=list&include=metadata&maxresults=1000"
                + (prefix.isEmpty() ? "" : "&prefix=" + CloudHttp.escape(prefix))
                + (token.isEmpty() ? "" : "&marker=" + CloudHttp.escape(token));
    }

    @Override
    public BucketStore.Page page(byte[] listing) {
        XmlElement page = XmlElement.parse(listing, "EnumerationResults");
        return new BucketStore.Page(
                page.child("Blobs").children("Blob").map(AzureStorage::entry).toList(), page.text("NextMarker"), false);
    }

    private static BucketStore.Entry entry(XmlElement blob) {
        String name = blob.text("Name");
        // XML cannot carry every character of a name.
        boolean isEncoded = blob.child("Name").element().getAttribute("Encoded").equals("true");
        String key = isEncoded ? URLDecoder.decode(name.replace("+", "%2B"), StandardCharsets.UTF_8) : name;
        XmlElement properties = blob.child("Properties");
        if (properties.text("ResourceType").equals("directory")) {
            return new BucketStore.Entry(key + "/", 0, "");
        }
        BucketStore.Entry entry = new BucketStore.Entry(
                key, RestSession.size(properties.text("Content-Length")), properties.text("Etag"));
        // An account without a hierarchical namespace has only this attribute, which file system drivers set.
        boolean isMarker = blob.children("Metadata")
                .anyMatch(data -> Boolean.parseBoolean(data.text("hdi_isfolder"))
                        || Boolean.parseBoolean(data.text("Hdi_isfolder")));
        return isMarker ? entry.asMarker() : entry;
    }

    @Override
    public String rights() {
        return "the role Storage Blob Data Reader, or the SAS permissions r and l";
    }
}
