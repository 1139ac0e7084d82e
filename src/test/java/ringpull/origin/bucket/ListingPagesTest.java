package ringpull.origin.bucket;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.origin.azure.AzureStorage;
import ringpull.origin.google.GoogleStorage;

/** The parts of Google's and Azure's listings that their emulators do not send. */
class ListingPagesTest {
    private static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    @Test
    void azureHasMarkersDirectoriesAndEncodedNames() {
        BucketStore.Page page = new AzureStorage()
                .page(
                        utf8(
                                "\ufeff<EnumerationResults><Blobs><Blob><Name>m/d</Name><Properties><ResourceType>directory</ResourceType></Properties></Blob><Blob><Name"
                                    + " Encoded='true'>m/a+%01</Name><Properties><Etag>0x1</Etag><Content-Length>3</Content-Length></Properties></Blob></Blobs><NextMarker>2!a&amp;</NextMarker></EnumerationResults>"));

        assertThat(page.entries())
                .containsExactly(new BucketStore.Entry("m/d/", 0, ""), new BucketStore.Entry("m/a+\1", 3, "\"0x1\""));
        assertThat(new AzureStorage().listingQuery("m/", page.next())).endsWith("&prefix=m%2F&marker=2%21a%26");
    }

    @Test
    void googleHasContinuationTokens() {
        BucketStore.Page page = new GoogleStorage()
                .page(
                        utf8(
                                "<ListBucketResult"
                                    + " xmlns='urn:x'><IsTruncated>true</IsTruncated><NextContinuationToken>a+=</NextContinuationToken></ListBucketResult>"));

        assertThat(page.isTruncated()).isTrue();
        assertThat(new GoogleStorage().listingQuery("m/", page.next())).endsWith("&continuation-token=a%2B%3D");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "<html/>",
                "<ListBucketResult>",
                "<!DOCTYPE a []><ListBucketResult/>",
                "<ListBucketResult><Contents><Size>-1</Size></Contents></ListBucketResult>"
            })
    void aMalformedPageIsNoEmptyOne(String page) {
        assertThatIllegalArgumentException().isThrownBy(() -> new GoogleStorage().page(utf8(page)));
    }
}
