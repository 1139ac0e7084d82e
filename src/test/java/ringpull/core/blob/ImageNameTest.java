package ringpull.core.blob;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Names and digests as people type and paste them. */
class ImageNameTest {
    private static final String HEX = "4bc453b53cb3d914b45f4b250294236adba2c0e09ff6f03793949e7e39fd4cc1";

    @ParameterizedTest
    @CsvSource({
        "nginx, docker.io/library/nginx:latest",
        "nginx:1.29, docker.io/library/nginx:1.29",
        "docker.io/nginx, docker.io/library/nginx:latest",
        "index.docker.io/nginx, docker.io/library/nginx:latest",
        "index.docker.io/team/app, docker.io/team/app:latest",
        "Docker.IO/team/app, docker.io/team/app:latest",
        "team/app, docker.io/team/app:latest",
        "localhost/app, localhost/app:latest",
        "Registry.Example:5000/app:V1, registry.example:5000/app:V1",
        "[::1]:5000/team/app, [::1]:5000/team/app:latest",
        "docker://registry.example/app:v1, registry.example/app:v1",
        "oci://registry.example/charts/app, registry.example/charts/app:latest",
        "'  registry.example/app:v1 ', registry.example/app:v1",
        "registry.example/app@sha256:" + HEX + ", registry.example/app@sha256:" + HEX,
        "registry.example/app:v1@" + HEX + ", registry.example/app@sha256:" + HEX,
    })
    void spellingsOfOneNameAreOne(String typed, String name) {
        assertThat(ImageName.parse(typed)).hasToString(name);
        assertThat(ImageName.parse(name)).isEqualTo(ImageName.parse(typed));
    }

    @ParameterizedTest
    @CsvSource({
        "registry.example/Team/app, upper-case letters",
        "registry.example/app@sha256:4bc453b53cb3, all 64 hex digits",
        "registry.example/app@v1, all 64 hex digits",
        "registry.example/app@, all 64 hex digits",
        "registry.example/app:a b, neither a tag",
        "sha256:" + HEX + ", registry/repository@sha256:",
        HEX + ", registry/repository@sha256:",
        "4bc453b53cb3, registry/repository@sha256:",
        "sha256:" + HEX + "00, 64 hex digits",
        "sha256:latest, 64 hex digits",
        "sha512:" + HEX + ", only sha256",
        "https://127.0.0.1:5000, a server but no image",
        "'', not a repository name",
    })
    void whatIsNoNameIsRefusedWithTheReason(String typed, String reason) {
        assertThatThrownBy(() -> ImageName.parse(typed))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining(reason);
    }

    @Test
    void aShortHexWordMayBeAName() {
        assertThat(TypedDigest.parse("cafe")).isEmpty();
        assertThat(ImageName.parse("cafe")).hasToString("docker.io/library/cafe:latest");
    }
}
