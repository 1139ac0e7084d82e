package ringpull.catalog.name;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Instant;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.store.NamedContent;

class NamePatternTest {
    private static final String HEX = "0123456789abcdef".repeat(4);

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        debian                                  | docker.io/library/debian:latest | true
        debian                                  | docker.io/library/debian:12     | false
        debian:12                               | docker.io/library/debian:12     | true
        debian@sha256:0123456789ab              | docker.io/library/debian:12     | true
        debian:11@0123456789ab                  | docker.io/library/debian:12     | false
        debian@sha256:0123456789ab              | docker.io/library/debian-x:12   | false
        debian@sha256:f123456789ab              | docker.io/library/debian:12     | false
        0123456789ab                            | docker.io/library/debian:12     | true
        hf://org/model                          | hf://org/model@v1               | true
        hf://org/model                          | hf://org/model/config.json      | true
        hf://org/model                          | hf://org/model-2                | false
        hf://org/model@main                     | hf://org/model                  | true
        hf://org/model@main                     | hf://org/model@v1               | false
        hf://org/model@0123456789ab             | hf://org/model                  | true
        hf://org/model@f123456789ab             | hf://org/model                  | false
        hf://ORG/Model                          | hf://org/model/config.json      | true
        hf://models/org/model                   | hf://Org/Model                  | true
        hf://org/model/CONFIG.json              | hf://org/model/config.json      | false
        hf://gpt2                               | hf://gpt2@v1                    | true
        hf://org                                | hf://org/model                  | false
        https://huggingface.co/Org/model        | hf://org/model@v1               | true
        https://hf.co/org/model/tree/v1?x=y     | hf://org/model@v1               | true
        https://hf.co/org/model/tree/v1         | hf://org/model                  | false
        https://hf.co/org/model/resolve/main/a  | hf://org/model/a                | true
        https://hf.co/o/m/resolve/main/a        | https://hf.co/o/m/resolve/main/a | true
        https://hf.co/o/m/tree/ffffffffffffffffffffffffffffffffffffffff | hf://o/m | false
        https://registry.example/app:v1         | registry.example/app:v1         | true
        Registry.Example/app:v1                 | registry.example/app:v1         | true
        HTTPS://Host/a.bin                      | https://host/a.bin              | true
        https://host/A.bin                      | https://host/a.bin              | false
        https://host/?file=a                    | https://host/a.bin              | false
        hf://datasets/org                       | hf://datasets/org/set           | false
        https://me:secret@host/a.bin?sig=secret | https://host/a.bin              | true
        s3://bucket/dir/                        | s3://bucket/dir/a.bin           | true
        s3://bucket/dir                         | s3://bucket/dir/a.bin           | true
        s3://bucket/dir                         | s3://bucket/dir-hf/a.bin           | false
        /models                                 | /models/llama                   | false
        /models/a@ffffffffffff                  | /models/a@ffffffffffff          | true
        """)
    void selects(String typed, String name, boolean expected) {
        NamedContent content =
                new NamedContent(name, NamedContent.Kind.IMAGE, "sha256:" + HEX, List.of(), Instant.EPOCH);

        assertThat(NamePattern.parse(typed).selects(content)).isEqualTo(expected);
        assertThat(NamePattern.parse(typed).toString()).doesNotContain("secret");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "sha256:0123", "Upper/Case", "a b"})
    void refuses(String typed) {
        assertThatThrownBy(() -> NamePattern.parse(typed)).isInstanceOf(IllegalArgumentException.class);
    }
}
