package ringpull.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import ringpull.v1.HoldersReply;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.MembersReply;
import ringpull.v1.RingOrderReply;
import ringpull.v1.StatusReply;
import ringpull.v1.TraceReply;
import ringpull.v1.VerifyEvent;

/** All of what {@code --json} prints of the daemon's answers: every key, and the type and the value behind it. */
@Timeout(60)
class DaemonJsonTest {
    @TempDir
    Path directory;

    /** What the command prints if the daemon sends these messages, in protobuf's text format. */
    private ObjectNode printed(Class<? extends Message> type, List<String> answers, String... command)
            throws IOException {
        List<Message> messages = new ArrayList<>();
        for (String answer : answers) {
            messages.add(TextFormat.parse(answer, type));
        }
        Path socket = directory.resolve("control.sock");
        List<String> arguments = new ArrayList<>(List.of(command));
        arguments.add("--json");
        try (ScriptedControl _ = new ScriptedControl(socket, messages)) {
            return (ObjectNode)
                    Ran.against(socket, arguments.toArray(String[]::new)).json();
        }
    }

    /** As {@link #printed}, where a duration is measured: a decimal fraction, which is taken out. */
    private ObjectNode timed(Class<? extends Message> type, List<String> answers, String... command)
            throws IOException {
        ObjectNode printed = printed(type, answers, command);
        assertThat(printed.remove("seconds").isDouble()).isTrue();
        return printed;
    }

    private static JsonNode json(String text) throws IOException {
        return new ObjectMapper().readTree(text);
    }

    @Test
    void status() throws IOException {
        String full = """
            version: "1.2.3" hasher: "java" ready_since_ms: 1767323045678
            ports { name: "mirror" address: "127.0.0.1:7745" }
            last_client_request_age_ms: 61500 last_containerd_request_age_ms: 62500 last_verifier_request_age_ms: 63500
            store_directory: "/blobs" store_used_bytes: 9007199254740993 store_reserved_bytes: 2 store_quota_bytes: 3
            store_available_bytes: 1 store_limit_key: "quota" store_default_quota_bytes: 9
            blobs_complete: 4 blobs_partial: 5 members_alive: 6 members_suspect: 7 members_dead: 8
            problems: "one" problems: "two"
            prefetch { name: "a:1" state: "missing" missing_bytes: 9 note: "later" }
            policies { covers: "a.test/*" mode: "warn" passed: 1 failed: 2 }
            unpacker { unpacked: 3 declined: 4 }
            """;

        assertThat(printed(StatusReply.class, List.of(full), "status")).isEqualTo(json("""
            {"version": "1.2.3", "hasher": "java", "labels": {}, "downloads": [], "filling_mounts": [], "transports": [], "ready_since": "2026-01-02T03:04:05.678Z",
             "ports": [{"name": "mirror", "address": "127.0.0.1:7745"}],
             "last_client_request_age_seconds": 61.5,
             "last_containerd_request_age_seconds": 62.5, "last_verifier_request_age_seconds": 63.5,
             "store": {"directory": "/blobs", "used_bytes": 9007199254740993, "reserved_bytes": 2, "quota_bytes": 3,
                       "available_bytes": 1, "limit_key": "quota", "default_quota_bytes": 9, "blobs_complete": 4, "blobs_partial": 5},
             "members": {"alive": 6, "suspect": 7, "dead": 8},
             "prefetch": [{"name": "a:1", "state": "missing", "missing_bytes": 9, "note": "later"}],
             "policies": [{"covers": ["a.test/*"], "mode": "warn", "passed": 1, "failed": 2}],
             "unpacker": {"unpacked": 3, "declined": 4},
             "problems": ["one", "two"]}
            """));
        assertThat(printed(StatusReply.class, List.of(""), "status")).isEqualTo(json("""
            {"version": "", "hasher": "", "labels": {}, "filling_mounts": [], "ready_since": "1970-01-01T00:00:00Z", "ports": [],
             "last_client_request_age_seconds": null,
             "last_containerd_request_age_seconds": null, "last_verifier_request_age_seconds": null,
             "store": {"directory": "", "used_bytes": 0, "reserved_bytes": 0, "quota_bytes": 0,
                       "available_bytes": null, "limit_key": "", "default_quota_bytes": null, "blobs_complete": 0, "blobs_partial": 0},
             "members": {"alive": 0, "suspect": 0, "dead": 0},
             "prefetch": [], "downloads": [], "transports": [], "policies": [], "unpacker": null, "problems": []}
            """));
    }

    @Test
    void members() throws IOException {
        String full = """
            total: 9
            members {
              name: "node-a" id: "aa" state: "alive" rack: "r1" zone: "z1" addresses: "192.0.2.1" addresses: "192.0.2.2"
              control_port: 7746 data_port: 7747 blobs: 3 last_heard_age_ms: 3000 problem: "slow" self: true health: 4
              eligible: true epoch: 1767323045678 transports: "tcp" accusers: "node-b" standing: "quarantined"
              standing_reason: "it signed wrong bytes" standing_until_ms: 1767323045678 version: "1.2.3"
              restraint: "paused" problems: "paused" notes: "slow"
            }
            members {}
            problems { id: "paused" summary: "s" nodes: "node-a" details { text: "t" nodes: "node-a" } details_omitted: 1 }
            notes {}
            """;

        assertThat(printed(MembersReply.class, List.of(full), "members")).isEqualTo(json("""
            {"total": 9, "members": [
              {"name": "node-a", "id": "aa", "state": "alive", "health": 4, "eligible": true,
               "epoch": 1767323045678, "rack": "r1", "zone": "z1", "addresses": ["192.0.2.1", "192.0.2.2"],
               "control_port": 7746, "data_port": 7747, "transports": ["tcp"], "accusers": ["node-b"],
               "blobs": 3, "last_heard_age_seconds": 3.0, "problem": "slow", "standing": "quarantined",
               "standing_reason": "it signed wrong bytes", "standing_until": "2026-01-02T03:04:05Z",
               "self": true, "version": "1.2.3", "restraint": "paused", "problems": ["paused"], "notes": ["slow"]},
              {"name": "", "id": "", "state": "", "health": 0, "eligible": false, "epoch": 0, "rack": "",
               "zone": "", "addresses": [], "control_port": 0, "data_port": 0, "transports": [], "accusers": [],
               "blobs": 0, "last_heard_age_seconds": 0.0, "problem": "", "standing": "", "standing_reason": "",
               "standing_until": "", "self": false, "version": "", "restraint": "", "problems": [], "notes": []}],
             "problems": [{"id": "paused", "summary": "s", "nodes": ["node-a"],
               "details": [{"text": "t", "nodes": ["node-a"]}], "details_omitted": 1}],
             "notes": [{"id": "", "summary": "", "nodes": [], "details": [], "details_omitted": 0}]}
            """));
    }

    @Test
    void ring() throws IOException {
        String full = """
            digest: "sha256:aa" eligible: 2
            members { name: "node-a" id: "aa" state: "alive" rack: "r1" zone: "z1" weight: 1 holds: true self: true }
            members {}
            """;

        assertThat(printed(RingOrderReply.class, List.of(full), "ring", "sha256:aa"))
                .isEqualTo(json("""
                    {"digest": "sha256:aa", "eligible": 2, "members": [
                      {"name": "node-a", "id": "aa", "state": "alive", "rack": "r1", "zone": "z1", "weight": 1,
                       "holds": true, "self": true},
                      {"name": "", "id": "", "state": "", "rack": "", "zone": "", "weight": 0,
                       "holds": false, "self": false}]}
                    """));
    }

    @Test
    void holders() throws IOException {
        String full = """
            image: "team/image:tag" root: "sha256:aa" note: "old"
            blobs {
              file: "config.json"
              digest: "sha256:bb" size_bytes: 9007199254740993 role: "layer" platform: "linux/amd64" note: "foreign"
              holders {
                member: "node-a" id: "aa" rack: "r1" zone: "z1" size_bytes: 9007199254740993 present_bytes: 5
                complete: true self: true
              }
              holders {}
              holders_total: 7
            }
            blobs {}
            nodes_total: 3 nodes_complete: 2 lacking { member: "node-c" state: "dead" missing_blobs: 1 missing_bytes: 4 }
            """;

        assertThat(printed(HoldersReply.class, List.of(full), "holders", "sha256:aa"))
                .isEqualTo(json("""
                    {"image": "team/image:tag", "root": "sha256:aa", "note": "old", "blobs": [
                      {"file": "config.json", "digest": "sha256:bb", "size_bytes": 9007199254740993, "role": "layer",
                       "platform": "linux/amd64", "note": "foreign", "holders_total": 7, "holders": [
                        {"member": "node-a", "id": "aa", "rack": "r1", "zone": "z1", "size_bytes": 9007199254740993,
                         "present_bytes": 5, "complete": true, "self": true},
                        {"member": "", "id": "", "rack": "", "zone": "", "size_bytes": 0,
                         "present_bytes": 0, "complete": false, "self": false}]},
                      {"file": "", "digest": "", "size_bytes": 0, "role": "", "platform": "", "note": "", "holders_total": 0,
                       "holders": []}], "nodes_total": 3, "nodes_complete": 2,
                     "lacking": [{"member": "node-c", "state": "dead", "missing_blobs": 1, "missing_bytes": 4}]}
                    """));
    }

    @Test
    void trace() throws IOException {
        String full = """
            image: "team/image:tag" root: "sha256:aa" note: "old"
            entries {
              file: "config.json"
              at_ms: 1767323045678 digest: "sha256:bb" event: "peer" source: "node-b" bytes: 9007199254740993
              detail: "all well"
            }
            entries {}
            sources { kind: "origin" name: "a" bytes: 1 duration_micros: 2 bytes_per_second: 3 reason: "slow_holder" holders: "b" }
            """;

        assertThat(printed(TraceReply.class, List.of(full), "trace", "sha256:aa"))
                .isEqualTo(json("""
                    {"image": "team/image:tag", "root": "sha256:aa", "note": "old", "entries": [
                      {"at": "2026-01-02T03:04:05.678Z", "digest": "sha256:bb", "event": "peer", "source": "node-b",
                       "bytes": 9007199254740993, "detail": "all well", "file": "config.json"},
                      {"at": "1970-01-01T00:00:00Z", "digest": "", "event": "", "source": "", "bytes": 0,
                       "detail": "", "file": ""}],
                     "sources": [{"kind": "origin", "name": "a", "bytes": 1, "duration_micros": 2, "bytes_per_second": 3,
                       "reason": "slow_holder", "holders": ["b"]}]}
                    """));
    }

    @Test
    void pull() throws IOException {
        List<String> events = List.of("""
            blob { digest: "sha256:aa" size_bytes: 10 state: RUNNING received_bytes: 5 }
            """, """
            blob {
              digest: "sha256:aa" size_bytes: 9007199254740993 received_bytes: 10 role: "layer" platform: "linux/amd64"
              state: DONE source: "node-b" peer_bytes: 9007199254740993 origin_bytes: 3 reused_bytes: 4 note: "late"
            }
            """, """
            blob { digest: "sha256:bb" size_bytes: 20 state: HERE }
            """, """
            blob { digest: "sha256:dd" state: 99 }
            """, """
            result { image: "team/image:tag" root: "sha256:cc" failed: 1 note: "old" }
            """);

        assertThat(timed(ImagePullEvent.class, events, "pull", "team/image:tag"))
                .isEqualTo(json("""
                    {"image": "team/image:tag", "root": "sha256:cc", "failed": 1, "note": "old",
                     "bytes_from_peers": 9007199254740993, "bytes_from_origin": 3, "bytes_reused": 4,
                     "bytes_here": 20, "blobs": [
                      {"digest": "sha256:aa", "role": "layer", "platform": "linux/amd64", "size_bytes": 9007199254740993,
                       "state": "done", "source": "node-b", "peer_bytes": 9007199254740993, "origin_bytes": 3,
                       "reused_bytes": 4, "note": "late"},
                      {"digest": "sha256:bb", "role": "", "platform": "", "size_bytes": 20, "state": "here",
                       "source": "", "peer_bytes": 0, "origin_bytes": 0, "reused_bytes": 0, "note": ""},
                      {"digest": "sha256:dd", "role": "", "platform": "", "size_bytes": 0, "state": "unrecognized",
                       "source": "", "peer_bytes": 0, "origin_bytes": 0, "reused_bytes": 0, "note": ""}]}
                    """));
        assertThat(timed(ImagePullEvent.class, List.of("result {}"), "pull", "team/image:tag"))
                .isEqualTo(json("""
                    {"image": "", "root": "", "failed": 0, "note": "", "bytes_from_peers": 0, "bytes_from_origin": 0,
                     "bytes_reused": 0, "bytes_here": 0, "blobs": []}
                    """));
    }

    @Test
    void verify() throws IOException {
        List<String> events = List.of("""
            blob { digest: "sha256:aa" size_bytes: 9007199254740993 verified_bytes: 1 state: RUNNING }
            """, """
            blob {
              digest: "sha256:aa" size_bytes: 9007199254740993 verified_bytes: 1 state: DAMAGED damaged_chunks: 2
              note: "it is fetched again"
            }
            """, """
            blob { digest: "sha256:bb" state: SOUND }
            """, """
            blob { digest: "sha256:cc" state: GONE }
            """, """
            result { blobs: 3 bytes: 9007199254740993 damaged: 1 failed: 0 hasher: "java" }
            """);

        assertThat(timed(VerifyEvent.class, events, "verify", "--all")).isEqualTo(json("""
            {"blobs": 3, "bytes": 9007199254740993, "damaged": 1, "failed": 0, "hasher": "java", "findings": [
              {"digest": "sha256:aa", "size_bytes": 9007199254740993, "state": "damaged", "damaged_chunks": 2,
               "note": "it is fetched again"},
              {"digest": "sha256:cc", "size_bytes": 0, "state": "gone", "damaged_chunks": 0, "note": ""}]}
            """));
    }
}
