package ringpull.origin.oci;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import org.assertj.core.api.Assertions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.config.TestConfig;
import ringpull.fuzz.Fuzz;
import ringpull.origin.OriginException;
import ringpull.origin.http.HttpUrl;

/** What registries, token servers and other programs' files may say. */
class OriginFuzzTest {
    private static final Instant NOW = Instant.ofEpochSecond(1_700_000_000);

    @TempDir
    Path directory;

    @Test
    void challenges() {
        new Fuzz("Challenge")
                .with(
                        "Bearer realm=\"https://auth.example/token\",service=\"r.example\",scope=\"repository:a:pull\"",
                        "Basic realm=\"x\\\"y\", Bearer realm=https://a.example , error=\"invalid_token\"",
                        "Negotiate")
                .texts(Challenge::parse);
    }

    @Test
    void tokens() {
        new Fuzz("TokenClient", IllegalArgumentException.class)
                .with(
                        "{\"token\":\"abc.def\",\"expires_in\":300,\"issued_at\":\"2026-01-01T00:00:00Z\"}",
                        "{\"access_token\":\"abc\",\"expires_in\":\"60\"}",
                        "[]")
                .bytes(input -> {
                    TokenCache.Token token = TokenClient.parse(input, NOW);
                    Assertions.assertThat(token.goodUntil()).isBetween(NOW, NOW.plusSeconds(3_600));
                });
    }

    @Test
    void dockerConfig() throws IOException {
        Path file = Files.createFile(directory.resolve("config.json"));
        RegistryCredentials credentials =
                RegistryCredentials.of("r.example", TestConfig.registry("r.example", "docker_config = '" + file + "'"));
        new Fuzz("RegistryCredentials", OriginException.Denied.class)
                .with(
                        "{\"auths\":{\"https://r.example/v1/\":{\"auth\":\"dXNlcjpwYXNz\"}},\"credsStore\":\"x\"}",
                        "{\"auths\":{\"r.example\":{\"username\":\"u\",\"password\":\"p\"},\"b\":{}}}",
                        "{\"auths\":{\"r.example\":{\"identitytoken\":\"t\"}},\"credHelpers\":{\"r.example\":\"y\"}}")
                .bytes(input -> {
                    Files.write(file, input);
                    credentials.secret(HttpUrl.parse("https://r.example"), new RepositoryScope("a/b", "a/b"));
                });
    }
}
