package ringpull.core.config;

import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.URI;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Slow;

class ConfigFileTest {
    @TempDir
    private Path directory;

    @Test
    void defaultsAreTheDocumentedNames() {
        Config config = ConfigFile.defaults();

        assertThat(config.node().name()).isNotBlank();
        assertThat(config.node().state()).isEqualTo(Path.of("/var/lib/ringpull"));
        assertThat(config.node().controlSocket()).isEqualTo(Path.of("/run/ringpull/control.sock"));
        assertThat(config.node().stopGrace()).isEmpty();
        assertThat(config.peer())
                .hasToString("Peer[address=Optional.empty, hostAddress=Optional.empty, controlPort=7746, dataPort=7747,"
                        + " tls=Optional.empty, secret=Optional.empty, insecure=false, data=TLS, io=AUTO, dscp=0,"
                        + " rdma=Rdma[addresses=[], port=7749, memoryBytes=268435456, maxWait=PT1S, spin=PT0S,"
                        + " trafficClass=0]]");
        assertThat(config.ring().seeds()).isEmpty();
        assertThat(config.ring().remoteCommands()).isTrue();
        assertThat(config.store())
                .hasToString("Store[quota=Share[share=0.2], minFree=Optional.empty, scrub=PT720H, maxBlobs=2000000,"
                        + " isQuotaDefault=true]");
        assertThat(config.users()).hasToString("Users[groups=[], share=Share[share=0.25]]");
        assertThat(config.mirror())
                .hasToString("Mirror[address=127.0.0.1, port=7745, isPortStated=false, tagStaleLimit=Optional.empty,"
                        + " checkRuntime=true, privateAddresses=AUTO, certsDirectories=[], excluded=[]]");
        assertThat(config.gateway()).isEqualTo(new GatewayConfig(true, GatewayConfig.Serving.CONFIGURED, false));
        assertThat(config.handoff()).hasToString("Handoff[mode=AUTO, headerWait=PT10S, bodyWait=PT1M]");
        assertThat(config.prefetch())
                .hasToString("PrefetchConfig[lists=PrefetchLists[images=[], models=[], groups=[]], isPartial=false,"
                        + " file=Optional.empty, platforms=[], nodes=0, every=PT1H, hours=Optional.empty,"
                        + " rate=0, labels=Optional.empty, files=PathFilter[include=[], exclude=[]],"
                        + " tokenFile=Optional.empty, dockerConfig=Optional.empty, unpack=false]");
        assertThat(config.unpack())
                .hasToString("Unpack[socket=/run/ringpull-unpacker/unpacker.sock, pulls=true, minBytes=134217728]");
        assertThat(config.metrics()).hasToString("Metrics[address=127.0.0.1, port=7748, pageNames=LOOPBACK]");
        assertThat(config.log())
                .hasToString("LogSettings[level=info, format=TEXT, access=false, accessSizeBytes=67108864,"
                        + " accessBackups=3]");
    }

    @Test
    void everyKeyCanBeSet() throws ConfigException {
        Config config = ConfigFile.parse("f", """
            [node]
            name = "gpu-17"
            state = "/data/ringpull"
            control_socket = "/tmp/c.sock"
            rack = "r1"
            zone = "z/1"
            labels = { "example.com/gpu" = "h100" }
            stop_grace = "500 ms"
            [peer]
            address = "10.0.0.0/8"
            control_port = 1
            data_port = 0
            cert = "/c.pem"
            key = "/k.pem"
            ca = "/ca.pem"
            revoked = "/r.txt"
            insecure = false
            data = "plain"
            io = "io_uring"
            dscp = 8
            rdma = ["10.8.0.0/16", "ib1"]
            rdma_port = 9
            rdma_memory = "1 GiB"
            rdma_patience = "500 ms"
            rdma_spin = "0.05 ms"
            rdma_traffic_class = 106
            [ring]
            cluster = "lab"
            seeds = ["gpu-1", "gpu-2:7746", "[fd00::1]:7746"]
            announce = "zone"
            weight = 7
            remote_commands = false
            [store]
            quota = "1.5TiB"
            min_free = 1000
            scrub = "0 s"
            [mirror]
            address = "::1"
            port = 0
            tag_stale_max = "7 d"
            check_runtime = false
            [[registry]]
            name = "Registry.example:5000"
            endpoints = ["http://cache.example:5000/v2", "https://registry.example:5000"]
            username = "u"
            password = "p"
            ca = "/r.pem"
            cert = "/us.pem"
            key = "/us.key"
            proxy = "http://u:hunter2@proxy.example:3128"
            access = "basic"
            token_realm = "https://auth.example/token"
            [[registry]]
            name = "docker.io"
            docker_config = "/root/.docker/config.json"
            [hub]
            endpoints = ["https://hub.example"]
            networks = ["10.42.0.0/16", "fd00::/8"]
            port = 8
            [gateway]
            use = false
            serve = "any"
            lend_credentials = true
            [handoff]
            mode = "streaming"
            header_wait = "2 s"
            body_wait = "5min"
            [limits]
            upload = "100 MiB"
            download = 0
            origin = 2000000
            origin_streams = 16
            back_off = false
            [[limits.schedule]]
            hours = "08:00-18:00"
            upload = 0
            [users]
            groups = ["hpc", "4242"]
            share = "10 GiB"
            [unpack]
            socket = "/u.sock"
            pulls = false
            min_size = "1 KiB"
            [helper]
            socket = "/h.sock"
            [containerd]
            namespaces = ["k8s.io", "a-b_c"]
            share = "all"
            [nvmeof]
            enabled = true
            fabric = "rdma"
            port = 4421
            memory = "2 GiB"
            [prefetch]
            images = ["debian:12"]
            models = ["hf://datasets/team/Data@main/a b"]
            group = [{ selector = "rack=r1", images = ["alpine"] }]
            file = "/etc/lists.toml"
            platforms = ["linux/arm64"]
            nodes = 3
            every = "10 min"
            hours = "22:00-06:00"
            rate = "50 MiB"
            labels = "/features.d"
            include = ["*.json"]
            exclude = ["onnx/"]
            docker_config = "/logins"
            token_file = "/token"
            unpack = true
            [metrics]
            page_names = "all"
            address = "0.0.0.0"
            port = 9
            [log]
            level = "debug"
            format = "json"
            access = true
            access_size = "1 MiB"
            access_backups = 9
            """);

        assertThat(config.node())
                .hasToString("Node[name=gpu-17, state=/data/ringpull, controlSocket=/tmp/c.sock, rack=r1, zone=z/1,"
                        + " labels={example.com/gpu=h100}, stopGrace=Optional[PT0.5S]]");
        assertThat(config.peer())
                .hasToString("Peer[address=Optional[10.0.0.0/8], hostAddress=Optional.empty, controlPort=1, dataPort=0,"
                        + " tls=Optional[Tls[cert=/c.pem, key=/k.pem, ca=/ca.pem, revoked=Optional[/r.txt]]],"
                        + " secret=Optional.empty, insecure=false, data=PLAIN, io=IO_URING, dscp=8,"
                        + " rdma=Rdma[addresses=[10.8.0.0/16, ib1], port=9, memoryBytes=1073741824,"
                        + " maxWait=PT0.5S, spin=PT0.00005S, trafficClass=106]]");
        assertThat(config.ring())
                .hasToString("Ring[cluster=lab, seeds=[gpu-1, gpu-2:7746, [fd00::1]:7746], announce=ZONE, weight=7,"
                        + " remoteCommands=false]");
        assertThat(config.store())
                .hasToString("Store[quota=Bytes[bytes=1649267441664], minFree=Optional[Bytes[bytes=1000]], scrub=PT0S,"
                        + " maxBlobs=2000000, isQuotaDefault=false]");
        assertThat(config.mirror())
                .hasToString("Mirror[address=::1, port=0, isPortStated=true, tagStaleLimit=Optional[PT168H],"
                        + " checkRuntime=false, privateAddresses=AUTO, certsDirectories=[], excluded=[]]");
        assertThat(config.registries().getFirst())
                .hasToString("Registry[name=registry.example:5000, endpoints=[http://cache.example:5000/v2,"
                        + " https://registry.example:5000], credential=Optional[Credential[u, …]],"
                        + " dockerConfig=Optional.empty, ca=Optional[/r.pem],"
                        + " certificate=Optional[ClientCertificate[cert=/us.pem, key=/us.key]],"
                        + " tokenRealm=Optional[https://auth.example/token],"
                        + " proxy=Optional[Proxy[http://…@proxy.example:3128]], access=BASIC,"
                        + " inheritsCredentials=false]");
        assertThat(config.registries().getFirst().credential()).contains(new Config.Credential("u", "p"));
        assertThat(config.registries().getLast())
                .hasToString("Registry[name=docker.io, endpoints=[],"
                        + " credential=Optional.empty, dockerConfig=Optional[/root/.docker/config.json],"
                        + " ca=Optional.empty, certificate=Optional.empty, tokenRealm=Optional.empty,"
                        + " proxy=Optional.empty, access=AUTO, inheritsCredentials=false]");
        assertThat(config.registries()).hasSize(2);
        assertThat(config.hub().endpoints()).containsExactly(URI.create("https://hub.example"));
        assertThat(config.hub().networks())
                .containsExactly(
                        AddressRange.parse("10.42.0.0/16").orElseThrow(),
                        AddressRange.parse("fd00::/8").orElseThrow());
        assertThat(config.hub().port()).isEqualTo(8);
        assertThat(config.gateway()).isEqualTo(new GatewayConfig(false, GatewayConfig.Serving.ANY, true));
        assertThat(config.handoff()).hasToString("Handoff[mode=STREAMING, headerWait=PT2S, bodyWait=PT5M]");
        assertThat(config.limits())
                .hasToString("Limits[usual=Rates[upload=104857600, download=0, origin=2000000], originStreams=16,"
                        + " backOff=false, schedule=[Scheduled[hours=Hours[from=08:00, to=18:00],"
                        + " rates=Rates[upload=0, download=0, origin=2000000]]]]");
        assertThat(config.helper()).hasToString("Helper[socket=/h.sock]");
        assertThat(config.users())
                .isEqualTo(new Config.Users(List.of("hpc", "4242"), new Config.Space.Bytes(10L << 30)));
        assertThat(config.containerd()).hasToString("Containerd[namespaces=[k8s.io, a-b_c], share=ALL, written=true]");
        assertThat(config.nvmeof()).hasToString("Nvmeof[enabled=true, fabric=RDMA, port=4421, memoryBytes=2147483648]");
        assertThat(config.prefetch())
                .hasToString(
                        "PrefetchConfig[lists=PrefetchLists[images=[debian:12], models=[hf://datasets/team/Data@main/a"
                                + " b], groups=[Group[selector=rack=r1, images=[alpine], models=[]]]], isPartial=false,"
                                + " file=Optional[/etc/lists.toml], platforms=[linux/arm64], nodes=3, every=PT10M,"
                                + " hours=Optional[Hours[from=22:00, to=06:00]], rate=52428800,"
                                + " labels=Optional[/features.d], files=PathFilter[include=[*.json], exclude=[onnx/]],"
                                + " tokenFile=Optional[/token], dockerConfig=Optional[/logins], unpack=true]");
        assertThat(config.unpack()).hasToString("Unpack[socket=/u.sock, pulls=false, minBytes=1024]");
        assertThat(config.metrics()).hasToString("Metrics[address=0.0.0.0, port=9, pageNames=ALL]");
        assertThat(config.log())
                .hasToString(
                        "LogSettings[level=debug, format=JSON, access=true, accessSizeBytes=1048576, accessBackups=9]");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        [mirror]~prot = 1                        | f:2: unknown key prot in [mirror]; did you mean port?
        [miror]~port = 1                         | f:1: unknown table [miror]; did you mean mirror?
        port = 1                                 | f:1: unknown key port outside any table; known are: node, peer
        [mirror]~xyzzyxyzzyxyzzy = 1             | f:2: unknown key xyzzyxyzzyxyzzy in [mirror]; known are: address, port
        [registry]~name = "a"                    | f:1: registry must be a list of tables: write [[registry]]
        node = 1                                 | f:1: node must be a table: write [node]
        registry = [1]                           | f:1: registry must be tables: write [[registry]]
        [mirror]~~port = "7745"                  | f:3: [mirror] port must be a port from 0 to 65535, without quotes
        [mirror]~port = 65536                    | f:2: [mirror] port must be a port
        [mirror]~address = "localhost"           | f:2: [mirror] address must be an IP address
        [mirror]~address = ["127.0.0.1"]         | f:2: [mirror] address must be an IP address
        [node]~stop_grace = 10                   | f:2: [node] stop_grace must be a duration with its unit
        [node]~stop_grace = "10 x"               | f:2: [node] stop_grace must be a duration with its unit
        [node]~stop_grace = "10 s 5"             | f:2: [node] stop_grace must be a duration with its unit
        [node]~stop_grace = "11 min"             | f:2: [node] stop_grace must be a duration within bounds
        [node]~stop_grace = "999999999999999 d"  | f:2: [node] stop_grace must be a duration within bounds
        [node]~state = "var/lib"                 | f:2: [node] state must be an absolute path
        [node]~name = "a b"                      | f:2: [node] name must be letters, digits
        [peer]~insecure = "yes"                  | f:2: [peer] insecure must be true or false
        [peer]~data = "clear"                    | f:2: [peer] data must be one of "tls", "plain"
        [peer]~data = "plain"                    | f:2: [peer] data needs cert, key, ca
        [peer]~io = "uring"                      | f:2: [peer] io must be one of "auto", "epoll", "io_uring", "nio"
        [peer]~cert = "/c"~key = "/k"            | f:2: [peer] cert needs ca too: all three
        [peer]~ca = "/c"                         | f:2: [peer] ca needs cert too: all three
        [peer]~revoked = "/r"                    | f:2: [peer] revoked needs cert, key, ca too, or secret_file
        [peer]~secret_file = "/s"~cert = "/c"    | f:2: [peer] secret_file excludes cert and key
        [peer]~secret_file = "/s"~insecure = true | f:3: [peer] insecure must be false if secret_file
        [peer]~rdma = ["10.0.0.1"]               | f:2: [peer] rdma needs cert, key, ca and data = "plain"
        [peer]~rdma = "10.0.0.1"                 | f:2: [peer] rdma must be a list
        [peer]~rdma_memory = "1 MiB"             | f:2: [peer] rdma_memory must be a size
        [peer]~rdma_memory = "1 TiB"             | f:2: [peer] rdma_memory must be a size
        [peer]~rdma_traffic_class = 256          | f:2: [peer] rdma_traffic_class must be
        [peer]~rdma_patience = "0 s"             | f:2: [peer] rdma_patience must be a duration within bounds
        [peer]~data_port = 7746                  | port 7746 is used twice
        [ring]~seeds = "gpu-1"                   | f:2: [ring] seeds must be a list
        [ring]~seeds = ["fd00::1"]               | f:2: [ring] seeds must be "host"
        [ring]~seeds = ["a:70000"]               | f:2: [ring] seeds must be "host"
        [ring]~seeds = ["a", "a"]                | f:2: [ring] seeds must be a list without duplicates
        [nvmeof]~enabled = true                  | [nvmeof] enabled needs [peer] data = "plain"
        [nvmeof]~port = 0                        | [nvmeof] port must be a port from 1 to 65535
        [nvmeof]~memory = "1 %"                  | f:2: [nvmeof] memory must be a size
        [store]~quota = "101 %"                  | f:2: [store] quota must be at most 100 %
        [store]~quota = "0 %"                    | f:2: [store] quota must be greater than 0
        [store]~quota = "500 gigs"               | f:2: [store] quota must be a share
        [store]~quota = "99999999 TiB"           | f:2: [store] quota must be at most
        [store]~quota = 20                       | without a unit means bytes: did you mean "20 GiB", or "20 %"?
        [store]~quota = "20"                     | without a unit means bytes: did you mean "20 GiB", or "20 %"?
        [store]~quota = 500                      | without a unit means bytes: did you mean "500 GiB"?
        [store]~min_free = 20                    | f:2: [store] min_free must be a share
        [store]~quota = 10G                      | need quotes: quota = "…"
        [store]~quota = “20 %”                   | replace them with ASCII ones
        [ring]~weight = 1~[peer]~io = "nio"~[ring]~weight = 2 | f:5: [ring] previously defined at line 1: TOML allows a table once
        [prefetch]~images = ["hf://a/b"]         | f:2: [prefetch] images must be names of images
        [prefetch]~models = ["a/b"]              | f:2: [prefetch] models must be names such as "hf://Qwen/Qwen3-8B"
        [[prefetch.group]]~images = ["a"]        | [[prefetch.group]] selector must be set
        [[prefetch.group]]~selector = "a b"      | f:2: [[prefetch.group]] selector is invalid
        [node]~labels = { a.b = "c" }            | put quotes around each value, and each key with a dot
        [node]~labels = { rack = "c" }           | f:2: [node] labels must be without the key rack
        [prefetch]~hours = "22-6"                | f:2: [prefetch] hours must be two times of the day
        [limits]~upload = "100 Mb"               | is in bits
        [limits]~upload = 100                    | without a unit means bytes: did you mean "100 GiB"?
        [store]~quota = -1                       | f:2: [store] quota must be a share
        [handoff]~header_wait = "31 s"           | f:2: [handoff] header_wait must be a duration within bounds
        [handoff]~header_wait="5 s"~body_wait="5 s" | f:2: [handoff] header_wait must be shorter than body_wait
        [limits]~upload = "1 KiB"                | f:2: [limits] upload must be 0 (no limit), or bytes per second
        [[limits.schedule]]~upload = 0           | [[limits.schedule]] hours is required
        [limits]~origin = -1                     | f:2: [limits] origin must be 0 (no limit)
        [limits]~download = "50 %"               | f:2: [limits] download must be 0 (no limit)
        [handoff]~mode = "early"                 | f:2: [handoff] mode must be one of "auto", "streaming", "verified"
        [handoff]~mode = "streaming"             | [handoff] mode "streaming" needs [peer] cert, key, ca
        [[registry]]                             | [[registry]] name is missing
        [[library]]                              | [[library]] path is missing
        [[registry]]~name="a"~[[registry]]~name="A" | f:4: [[registry]] name "a" is listed twice
        [[registry]]~name="a"~endpoints=["ftp://a"] | f:3: [[registry]] endpoints must be a URL
        [[registry]]~name="a"~endpoints=["https://u:p@a"] | f:3: [[registry]] endpoints must be a URL
        [[registry]]~name="a"~cert="/c"          | f:3: [[registry]] cert needs both
        [[registry]]~name="a"~proxy="socks5://a" | f:3: [[registry]] proxy must be a URL
        [[registry]]~name="a"~access="all"       | f:3: [[registry]] access must be
        [[registry]]~name="a"~username="u"       | f:3: [[registry]] username needs both
        [[registry]]~name="https://a"            | f:2: [[registry]] name must be a registry's host
        [hub]~networks = ["pods"]                | f:2: [hub] networks must be networks of clients, such as "10.42.0.0/16"
        [log]~level = "trace"                    | f:2: [log] level must be "error"
        [log]~level = "info"~level = "warn"      | f:3: level previously defined
        [log]~level = info                       | f:2:
        """)
    void refusesAndSaysWhere(String file, String expected) {
        assertThatThrownBy(() -> ConfigFile.parse("f", file.replace('~', '\n')))
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining(expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        10G      | 10000000000
        10 GB    | 10000000000
        10Gi     | 10737418240
        10 gib   | 10737418240
        10GIB    | 10737418240
        1.5 Ti   | 1649267441664
        512m     | 512000000
        2048 kB  | 2048000
        1 byte   | 1
        """)
    void readsSizesAsPeopleTypeThem(String text, long bytes) {
        assertThat(TestConfig.of("store.quota = '" + text + "'").store().quota())
                .isEqualTo(new Config.Space.Bytes(bytes));
        assertThat(TestConfig.of("store.quota = '" + text.replace(' ', '\u00A0') + "'")
                        .store()
                        .quota())
                .isEqualTo(new Config.Space.Bytes(bytes));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        '1h30m'         | PT1H30M
        '1 h 30 min'    | PT1H30M
        '30 days'       | PT720H
        '2 weeks'       | PT336H
        '90sec'         | PT1M30S
        '1 minute'      | PT1M
        '1500ms'        | PT1.5S
        0               | PT0S
        """)
    void readsTimeSpansAsPeopleTypeThem(String toml, Duration span) {
        String value = toml.equals("0") ? toml : "'" + toml + "'";
        assertThat(TestConfig.of("store.scrub = " + value).store().scrub()).isEqualTo(span);
    }

    @Test
    void readsTheFileAsEditorsSaveIt() throws IOException {
        String text = "[node]\nname = \"gpu-17\"\n[mirror]\nport = 9\n";
        Path file = directory.resolve("ringpull.toml");
        for (String form :
                List.of(text, "\uFEFF" + text, text.replace("\n", "\r\n"), text.strip(), text.replace('\n', '\r'))) {
            for (Charset charset : List.of(UTF_8, UTF_16LE, UTF_16BE)) {
                Files.writeString(file, charset.equals(UTF_8) ? form : "\uFEFF" + form, charset);
                Config config = ConfigFile.load(file);
                assertThat(config.node().name() + config.mirror().port()).isEqualTo("gpu-179");
            }
        }
    }

    @Test
    void servicesMayHaveUnderscoresInTheirNames() throws ConfigException {
        Config config = ConfigFile.parse("f", """
            [[registry]]
            name = "a"
            endpoints = ["http://registry_cache:5000"]
            """);
        assertThat(config.registries().getFirst().endpoints()).hasToString("[http://registry_cache:5000]");
    }

    @Test
    void namesEveryMistakeAtOnce() {
        assertThatThrownBy(() -> ConfigFile.parse("f", "[mirror]\nprot = 1\n[peer]\nio = 1\n[zzz]\n"))
                .isInstanceOfSatisfying(
                        ConfigException.class, e -> assertThat(e.problems()).hasSize(3));
    }

    @Test
    void neverPrintsAPassword() {
        assertThatThrownBy(() -> ConfigFile.parse("f", """
            [[registry]]
            name = "a"
            password = "hunter2"
            """))
                .isInstanceOf(ConfigException.class)
                .hasMessageNotContaining("hunter2");
    }

    @Test
    void refusesFilesThatAreNoConfiguration() throws IOException {
        Path large = Files.write(directory.resolve("large"), new byte[(1 << 20) + 1]);
        Path binary = Files.write(directory.resolve("binary"), new byte[] {'#', (byte) 0xff});

        assertThatThrownBy(() -> ConfigFile.load(large)).hasMessageContaining("larger than 1 MiB");
        assertThatThrownBy(() -> ConfigFile.load(binary)).hasMessageContaining("not UTF-8");
        assertThatThrownBy(() -> ConfigFile.load(directory)).hasMessageContaining(directory.toString());
        assertThatThrownBy(() -> ConfigFile.load(directory.resolve("none")))
                .hasMessageContaining(directory.resolve("none").toString());
    }

    @Slow
    @ParameterizedTest
    @ValueSource(strings = {"[", "{", "a.", "[a."})
    void survivesDeepNesting(String unit) {
        String bomb = unit.repeat(20_000 / unit.length());
        assertThatThrownBy(() -> ConfigFile.parse("f", "a = " + bomb)).isInstanceOf(ConfigException.class);
        assertThatThrownBy(() -> ConfigFile.parse("f", bomb)).isInstanceOf(ConfigException.class);
    }

    /** Whatever needs certificates takes a secret, too. */
    @Test
    void aSecretStandsForCertificates() throws ConfigException {
        Config config = ConfigFile.parse("f", """
            [peer]
            secret_file = "/etc/ringpull/secret"
            ca = "/ca.pem"
            revoked = "/r.txt"
            data = "plain"
            rdma = ["ib1"]
            [handoff]
            mode = "streaming"
            [nvmeof]
            enabled = true
            """);

        assertThat(config.peer().certified()).isTrue();
        assertThat(config.peer().tls()).isEmpty();
        assertThat(config.peer().secret())
                .get()
                .hasToString("Secret[file=/etc/ringpull/secret, ca=Optional[/ca.pem], revoked=Optional[/r.txt]]");
    }

    @Test
    void warnsOfWhatIsUnwise() throws ConfigException, IOException {
        Path file = Files.writeString(directory.resolve("ringpull.toml"), """
            [mirror]
            address = "0.0.0.0"
            [peer]
            insecure = true
            [[registry]]
            name = "a"
            endpoints = ["http://a"]
            username = "u"
            password = "p"
            """);
        assertThat(ConfigFile.warnings(file, ConfigFile.load(file)))
                .hasSize(3)
                .anySatisfy(line -> assertThat(line).contains("not loopback"))
                .anySatisfy(line -> assertThat(line).contains("insecure"))
                .anySatisfy(line -> assertThat(line).contains("http://"));
        assertThat(ConfigFile.warnings(file, ConfigFile.defaults())).isEmpty();
    }
}
