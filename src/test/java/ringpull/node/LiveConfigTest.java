package ringpull.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.config.ConfigFile;
import ringpull.core.text.Problem;
import ringpull.node.LiveConfig.Part;
import ringpull.v1.ReloadReply;

class LiveConfigTest {
    private static final String TEXT = """
        [hub]
        networks = ["10.0.0.0/8"]
        [[registry]]
        name = "registry.example"
        username = "me"
        password = "one"
        """;

    @TempDir
    Path directory;

    private Path write(String text) throws IOException {
        return Files.writeString(directory.resolve("ringpull.toml"), text);
    }

    /** A reload that needs a restart checks these, so they must not be the host's. */
    private String directories() {
        return "node = {state = '%1$s/state', control_socket = '%1$s/r.sock'}\n".formatted(directory);
    }

    private LiveConfig start(String text) throws IOException {
        Path file = write(text);
        return new LiveConfig(file, false, ConfigFile.settings(file, false));
    }

    @Test
    void aWrongPatternIsNamedBeforeARestartIsAdvised() throws Exception {
        LiveConfig live = start(TEXT);

        write(TEXT + "\n[[policy]]\nimages = ['registry.test/team/.*']\nkeys = ['/etc/cosign.pub']");

        assertThat(live.problems())
                .singleElement()
                .asString()
                .containsSubsequence("write \"registry.test/team/*\"", "systemctl restart");
    }

    @Test
    void aChangedSettingIsAProblemUntilItIsInForce() throws Exception {
        String text = directories() + TEXT;
        LiveConfig live = start(text);
        write("# a comment\n" + text + "[log]\nlevel = 'info'");
        assertThat(live.problems()).isEmpty();

        Path file = write(text.replace("one", "two").replace("/8", "/9"));
        assertThat(live.problems())
                .map(Problem::text)
                .containsExactly(
                        file + " was edited and not reloaded ([[registry]]): run ringpull reload",
                        file
                                + " was edited in keys that need a restart ([hub] networks): check it with ringpull"
                                + " daemon --check, and run systemctl restart ringpull");

        assertThat(live.reload().getAppliedList()).containsExactly("[[registry]]");
        assertThat(live.problems()).singleElement().asString().contains("[hub] networks");
        ReloadReply again = live.reload();
        assertThat(again.getAppliedList()).isEmpty();
        assertThat(again.getNeedRestartList()).containsExactly("[hub] networks");

        write(text.replace("username", "usrname"));
        assertThat(live.problems()).singleElement().asString().contains("will not start");
        Files.delete(file);
        assertThat(live.problems()).singleElement().asString().contains("will not start");
        write(text.replace("one", "two"));
        assertThat(live.problems()).isEmpty();
    }

    @Test
    void aDaemonThatStartedWithoutAFileNoticesANewOne() throws IOException {
        Path file = directory.resolve("ringpull.toml");
        LiveConfig live = new LiveConfig(file, true, ConfigFile.settings(file, true));
        assertThat(live.problems()).isEmpty();

        write("[log]\nlevel = 'debug'");
        assertThat(live.problems()).hasSize(1);
        live.reload();
        assertThat(live.of(Part.LOG).log().level()).isEqualTo("debug");
    }

    @Test
    void aFollowerThatFailsStopsTheWholeReload() throws IOException {
        LiveConfig live = start("");
        List<String> levels = new ArrayList<>();
        live.follow(Part.LOG, new Closer(), next -> () -> levels.add(next.log().level()));
        write("[log]\nlevel = 'debug'");
        try (Closer parts = new Closer()) {
            live.follow(Part.REGISTRIES, parts, _ -> {
                throw new IOException("no such CA");
            });

            assertThatThrownBy(live::reload).hasMessageContaining("no such CA");
            assertThat(levels).isEmpty();
            assertThat(live.of(Part.LOG).log().level()).isEqualTo("info");
        }
        live.reload();
        assertThat(levels).containsExactly("debug");
    }

    @Test
    void theFirstSeedNeedsARestartBecauseItDecidesTheAddress() throws IOException {
        LiveConfig live = start(directories());
        write(directories() + "ring.seeds = ['127.0.0.1']");

        assertThat(live.reload().getNeedRestartList()).containsExactly("[ring] seeds");
        assertThat(live.of(Part.SEEDS).ring().seeds()).isEmpty();
    }

    @Test
    void everyKeyOfThePartsIsApplied() throws IOException {
        LiveConfig live = start("ring.seeds = ['node-1']");
        write("""
            ring.seeds = ['node-2']
            log.level = 'warn'
            hub.endpoints = ['https://hub.example']
            store = {quota = '1 GiB', min_free = '1 GiB'}
            limits = {upload = '1 MiB', download = '1 MiB', origin = '1 MiB', origin_streams = 8, back_off = false, schedule = [{hours = '01:00-02:00'}]}
            registry = [{name = 'registry.example'}]
            [prefetch]
            images = ['debian']
            models = ['hf://a/b']
            platforms = ['linux/arm64']
            nodes = 2
            every = '2 h'
            hours = '01:00-02:00'
            rate = '1 MiB'
            include = ['a']
            exclude = ['b']
            token_file = '/token'
            unpack = true
            """);

        ReloadReply reply = live.reload();

        assertThat(reply.getNeedRestartList()).isEmpty();
        assertThat(reply.getAppliedList()).hasSize(23);
    }

    @Test
    void aReloadWarnsOfSettingsThatTheFileHasLost() throws IOException {
        LiveConfig live = start(TEXT + "[limits]\nupload = '1 MiB'\n[log]\nlevel = 'warn'\n[store]\nquota = '1 GiB'");

        Path file = write(TEXT + "[limits]\nupload = '2 MiB'\n[log]\nlevel = 'info'");
        assertThat(live.reload().getWarningsList())
                .filteredOn(warning -> warning.contains("defaults"))
                .singleElement()
                .asString()
                .contains("defaults: [store] quota (was 1 GiB). If");

        write("");
        assertThat(live.reload().getWarningsList())
                .containsExactly(file
                        + " has no settings, so these keys now have their defaults: [limits] upload (was 2"
                        + " MiB), [[registry]]. No transfer rate is limited now. If this is not intended,"
                        + " restore the file and reload again");
        assertThat(live.reload().getWarningsList()).isEmpty();
    }
}
