package ringpull.origin.google;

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

/** Google's XML API. */
public final class GoogleStorage implements RestSession.Api {

    /** Uses this user's default credentials. */
    public static BucketSession ofHost(Map<String, String> variables) {
        CloudHttp http = new CloudHttp(CloudHttp.environment(variables));
        return new RestSession(
                new GoogleStorage(),
                http,
                BucketLogin.orAnonymous(() -> new GoogleLogin(http).ofHost(variables)),
                false,
                "Run gcloud auth application-default login, or set GOOGLE_APPLICATION_CREDENTIALS; sudo drops it"
                        + " without -E");
    }

    /** Takes only proxies and CAs from the variables. */
    public static BucketSession ofPod(
            Map<String, String> variables, TokenServers servers, Supplier<PodCredentials> pod) {
        CloudHttp http = new CloudHttp(CloudHttp.environment(variables));
        return new RestSession(
                new GoogleStorage(),
                http,
                () -> pod.get().identity().isEmpty()
                        ? BucketLogin.anonymous()
                        : new GoogleLogin(http).ofPod(servers, pod.get()),
                false,
                "Set the volume's attribute identity to pod, or to the address of a Google service account");
    }

    @Override
    public String bucketUrl(Reference.Bucket name) {
        return "https://" + Reference.Bucket.Provider.GOOGLE_HOST + "/" + name.bucket();
    }

    @Override
    public String listingQuery(String prefix, String token) {
        return "list-type=2&prefix=" + CloudHttp.escape(prefix)
                + (token.isEmpty() ? "" : "&continuation-token=" + CloudHttp.escape(token));
    }

    @Override
    public BucketStore.Page page(byte[] listing) {
        XmlElement page = XmlElement.parse(listing, "ListBucketResult");
        return new BucketStore.Page(
                page.children("Contents")
                        .map(object -> new BucketStore.Entry(
                                object.text("Key"), RestSession.size(object.text("Size")), object.text("ETag")))
                        .toList(),
                page.text("NextContinuationToken"),
                page.text("IsTruncated").equals("true"));
    }

    @Override
    public String rights() {
        return "the role roles/storage.objectViewer";
    }
}
