package ringpull.core.blob;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.URI;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ReferenceTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        debian:12                                | Image     | Image
        ckpt/best                                | Image     | Image
        docker://registry.example/app            | Image     | Image
        OCI://registry.example/app               | Image     | Image
        cafe                                     | Image     | Image
        hf.co/org/model                          | Image     | Image
        hf://org/model@v1/a.bin                  | Model     | Model
        hf://                                    | Model     | Model
        https://huggingface.co/org/model         | Model     | Model
        https://hf.co/org/model?next=/resolve/   | Model     | Model
        https://hf.co/org/model/resolve/main/a   | Url       | Model
        https://huggingface.co.example/org/model | Url       | Image
        HTTP://files.example/a                   | Url       | Image
        s3://bucket/folder/                      | Bucket    | Bucket
        ring://policy@0123456789ab               | Published | Published
        /data/ckpt                               | Added     | Added
        ./a://b                                  | Added     | Added
        0123456789ab                             | Blob      | Blob
        sha256:0123                              | Blob      | Blob
        sha512:0123                              | Blob      | Blob
        file:///etc                              | Shared    | Shared
        ftp://host/etc                           | Other     | Other
        """)
    void theFormSelectsTheKind(String text, String kind, String kindWithoutUrls) {
        assertThat(Reference.parse(text).getClass().getSimpleName()).isEqualTo(kind);
        assertThat(Reference.parseName(text).getClass().getSimpleName()).isEqualTo(kindWithoutUrls);
    }

    @ParameterizedTest
    @CsvSource({"s3://b, ''", "s3://b/, ''", "s3://b//a?x, /a?x", "s3://b/folder/, folder/"})
    void anS3NameHasABucketAndAKey(String text, String key) {
        assertThat(new Reference.Bucket(text))
                .returns("b", Reference.Bucket::bucket)
                .returns(key, Reference.Bucket::key);
    }

    @ParameterizedTest
    @CsvSource({
        "https://me@WWW.hf.co.:8443/org/model?x, org/model?x",
        "http://mirror.example:80/hub/org/model, org/model",
        "https://mirror.example/hubs/org/model, ''",
        "https://huggingface.co.example/org/model, ''"
    })
    void everySpellingOfAHubIsRecognized(String url, String path) {
        List<String> paths = new Reference.Url(url).hubPaths(List.of(URI.create("https://mirror.example/hub/")));
        assertThat(String.join(" ", paths)).isEqualTo(path);
    }

    @Test
    void onlyTheSchemeIsConvertedToLowerCase() {
        assertThat(Reference.parse("S3://Bucket/Key ")).isEqualTo(new Reference.Bucket("s3://Bucket/Key "));
    }

    @Test
    void aUrlIsPrintedWithoutCredentials() {
        assertThat(Reference.parse("https://me:secret@host/a?sig=secret")).hasToString("https://host/a");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "https://Team.blob.core.windows.net/models/a%20b+c/",
                "https://team.blob.core.windows.net/models/a b%2Bc",
                "azure://models@team.blob.core.windows.net/a b+c",
                "abfss://models@team.dfs.core.windows.net/a b+c/",
                "az://models/a b+c/"
            })
    void aFolderInAzureHasOneName(String typed) {
        Reference.Bucket name = ((Reference.Bucket) Reference.parse(typed))
                .withAccount(Map.of("AZURE_STORAGE_ACCOUNT_NAME", "team"))
                .asFolder();

        assertThat(List.of(name.text(), name.bucket(), name.key()))
                .containsExactly("https://team.blob.core.windows.net/models/a%20b+c/", "models", "a b+c/");
        assertThat(Reference.parse(name.text() + "file?sig=x")).isInstanceOf(Reference.Url.class);
    }

    @Test
    void aLongPasswordIsMaskedBeforeItsNameIsShortened() {
        assertThat(Repository.brief("https://me:" + "hush".repeat(50) + "@host/a"))
                .isEqualTo("https://***@host/a");
    }
}
