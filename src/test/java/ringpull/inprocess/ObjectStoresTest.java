package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static ringpull.inprocess.LocalRing.MIB;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Slow;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.core.config.Config;
import ringpull.core.files.PathFilter;
import ringpull.core.files.WholeFile;
import ringpull.core.limits.Pools;
import ringpull.demo.NodeConfig;
import ringpull.origin.OriginContract;
import ringpull.origin.bucket.BucketFiles;
import ringpull.origin.bucket.BucketObject;
import ringpull.origin.bucket.BucketStore;
import ringpull.origin.s3.S3Session;
import ringpull.transport.Await;

/** {@code ringpull pull s3://} from stores with limits and faults. No other test may use the SDK's system properties. */
@Slow
class ObjectStoresTest extends LocalRingFixture {
    private static final String FOLDER = "s3://models/m/";

    private ObjectStore store;
    private Path to;

    @BeforeEach
    void startStore() throws IOException {
        store = new ObjectStore();
        to = temp.resolve("to");
        System.setProperty("aws.disableEc2Metadata", "true");
        System.setProperty("aws.endpointUrlS3", "http://" + store.host());
        System.setProperty("aws.endpointUrl", "http://" + store.host());
        System.setProperty("aws.region", "us-east-1");
        System.setProperty("aws.profile", "default");
        System.setProperty("aws.configFile", temp + "/config");
        System.setProperty("aws.sharedCredentialsFile", temp + "/credentials");
        useKey("first");
        store.objects.put("m/a", utf8("a"));
    }

    @AfterEach
    void stopStore() {
        System.getProperties().stringPropertyNames().stream()
                .filter(name -> name.startsWith("aws."))
                .forEach(System::clearProperty);
        store.close();
    }

    /** Replaces the file in one step, because a command may be reading it. */
    private void useKey(String id) {
        try {
            WholeFile.writeUnsynced(
                    temp.resolve("credentials"),
                    Files.createTempFile(temp, "credentials", ""),
                    utf8("[default]\naws_access_key_id = " + id + "\naws_secret_access_key = s\n"));
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    private static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private LocalNode node(String quota) throws IOException {
        return ring.start(ring.config("n1").quota(quota).more("[[registry]]\nname = '" + store.host() + "'"));
    }

    @Test
    void pinSelectsFilesOfAFolderAndSkipsAMissingOne() throws Exception {
        store.objects.put("m/large", utf8("large"));
        LocalNode node = members(false, "").getFirst();

        Ran ran = node.run("pin", "--json", "--exclude=large", FOLDER + "none/", FOLDER);

        assertThat(ran.exitCode()).isEqualTo(1);
        assertThat(ran.json().at("/entries/0/size_bytes").asInt()).isEqualTo(1);
        assertThat(store.requests).noneMatch(request -> request.key().equals("m/large"));
    }

    @Test
    void patternsAreRefusedForAPublishedNameAlsoBesideAFolder() throws Exception {
        LocalNode node = members(false, "").getFirst();
        node.ringpull(
                "add",
                "--name=policy",
                Files.writeString(temp.resolve("step"), "step").toString());

        for (String command : List.of("pull", "pin", "pull --everywhere", "pull --to=" + to)) {
            Ran ran = node.run((command + " --include=a " + FOLDER + " ring://policy").split(" ", -1));
            NamesTest.assertEnds(ran, 2, "do not apply to ring://policy");
        }
    }

    private Ran pull(LocalNode node, int exit, String... arguments) {
        Ran ran = Ran.pull(
                node.socket(),
                Map.of(),
                Stream.concat(Stream.of("--to=" + to), Stream.of(arguments)).toArray(String[]::new));
        assertThat(ran.exitCode()).as(ran.toString()).isEqualTo(exit);
        return ran;
    }

    private static List<BucketObject> list(String name, Map<String, String> environment)
            throws IOException, InterruptedException {
        try (S3Session session = new S3Session(environment, false)) {
            Reference.Bucket bucket = new Reference.Bucket(name);
            return BucketFiles.of(bucket, PathFilter.ALL, session.open(bucket)).files();
        }
    }

    private long downloads() {
        return store.requests.stream().filter(ObjectStore.Request::isDownload).count();
    }

    @ParameterizedTest
    @CsvSource({"100, false", "100, true", "9000000, false", "9000000, true"})
    void aPrivateFileIsSharedOnlyWithCallersToWhomTheBucketShowsIt(int sizeBytes, boolean hasChecksum)
            throws Exception {
        byte[] secret = OriginContract.random(sizeBytes);
        Digest digest = Digest.of(secret);
        store.objects.put("m/secret", secret);
        store.objects.put("m/other", new byte[sizeBytes]);
        if (hasChecksum) {
            store.checksummed.add("m/secret");
        }
        store.rule = request ->
                request.key().equals("m/secret") && !request.text().contains("first/") ? "403 AccessDenied" : "";
        List<LocalNode> nodes = members(true, "");
        LocalNode second = nodes.getLast();

        pull(nodes.getFirst(), 0, FOLDER + "secret");
        long downloads = downloads();
        // No command names a private blob, but members announce in order.
        nodes.getFirst().awaitIdle();
        KnownBlob later = KnownBlob.random(1, 1_000);
        nodes.getFirst().add(later);
        second.awaitHolder(nodes.getFirst().name(), later.digest());
        to = temp.resolve("second");
        pull(second, 0, FOLDER + "secret");

        assertThat(to.resolve("secret")).hasBinaryContent(secret);
        assertThat(downloads()).as("the second node has read it from the first").isEqualTo(downloads);
        to = temp.resolve("stranger");
        useKey("stranger");
        for (LocalNode node : nodes) {
            pull(node, 5, digest.toString());
            assertThat(node.send("GET", "/v2/any/blobs/" + digest).statusCode()).isEqualTo(404);
            pull(node, 1, FOLDER + "secret");
            pull(node, 1, "--sha256", digest.hex(), "http://" + store.host() + "/models/m/secret?X-Amz-Signature=0");
            pull(node, 1, "--sha256", digest.hex(), FOLDER + "other");
        }
        assertThat(to.resolve("secret")).doesNotExist();
        assertThat(to.resolve("other")).doesNotExist();
    }

    @Test
    void keysInCapitalsAreRead() throws Exception {
        Files.writeString(
                temp.resolve("credentials"), "[default]\nAWS_ACCESS_KEY_ID = first\nAWS_SECRET_ACCESS_KEY = s\n");

        pull(members(false, "").getFirst(), 0, FOLDER);

        assertThat(store.requests).anyMatch(request -> request.text().contains("first"));
    }

    private List<ObjectStore.Request> requestsForObjects() {
        List<ObjectStore.Request> sent = store.requests.stream()
                .filter(request -> !request.key().isEmpty())
                .toList();
        store.requests.clear();
        return sent;
    }

    @ParameterizedTest
    @CsvSource({"true, true", "false, true", "true, false"})
    void smallFilesLeaveTheBucketOnceAndItChecksEachReader(boolean isPrivate, boolean listsSentTags) throws Exception {
        int files = 70;
        for (int i = 1; i < files; i++) {
            store.objects.put("m/file-" + i, utf8("content " + i));
        }
        if (!listsSentTags) {
            store.pages = page -> page.replace("<ETag>\"", "<ETag>\"listed-");
        }
        List<LocalNode> nodes = members(isPrivate, "");

        pull(nodes.getFirst(), 0, FOLDER);

        List<ObjectStore.Request> first = requestsForObjects();
        assertThat(first).filteredOn(ObjectStore.Request::isDownload).hasSize(files);
        assertThat(first).hasSize((listsSentTags ? files : 2 * files) + 1);

        // Members announce in order.
        nodes.getFirst().awaitIdle();
        KnownBlob later = KnownBlob.random(1, 1_000);
        nodes.getFirst().add(later);
        nodes.getLast().awaitHolder(nodes.getFirst().name(), later.digest());
        to = temp.resolve("second");
        store.rule = request -> request.key().equals("m/file-7") ? "403 AccessDenied" : "";

        assertThat(pull(nodes.getLast(), 1, FOLDER).err()).contains("1 of " + files + " pulls failed");

        assertThat(requestsForObjects()).noneMatch(ObjectStore.Request::isDownload);
        assertThat(to.toFile().list()).hasSize(files - 1).doesNotContain("file-7");
        assertThat(to.resolve("file-69")).hasContent("content 69");
    }

    @Test
    void anAnonymousPullIsPublic() throws Exception {
        Files.delete(temp.resolve("credentials"));
        LocalNode node = members(true, "").getFirst();

        pull(node, 0, FOLDER);

        assertThat(node.storedFile(Digest.of(utf8("a")))).exists();
    }

    @Test
    void onlyAChecksumFileThatTheListingShowsIsRequested() throws Exception {
        Files.delete(temp.resolve("credentials"));
        store.objects.put("m/b", utf8("b"));
        store.objects.put("m/b.sha256", utf8(Digest.of(utf8("stale")).hex()));
        LocalNode node = node("64 MiB");

        Ran ran = pull(node, 1, FOLDER, "--exclude=*.sha256");

        assertThat(ran.err()).contains("b does not match");
        assertThat(to.resolve("a")).hasContent("a");
        assertThat(store.requests.stream().map(ObjectStore.Request::key).filter(key -> key.endsWith(".sha256")))
                .containsOnly("m/b.sha256");
    }

    @Test
    void sixteenSmallFilesComeAtOnce() throws Exception {
        store.objects.clear();
        for (int i = 0; i < 2 * Pools.SMALL_FILES_AT_ONCE; i++) {
            store.objects.put("m/" + i, utf8("file " + i));
        }
        CountDownLatch together = new CountDownLatch(Pools.SMALL_FILES_AT_ONCE);
        store.rule = request -> {
            if (request.isDownload()) {
                together.countDown();
                together.await();
            }
            return "";
        };

        pull(node("64 MiB"), 0, FOLDER);

        assertThat(store.requests.stream()
                        .filter(ObjectStore.Request::isDownload)
                        .limit(Pools.SMALL_FILES_AT_ONCE)
                        .map(ObjectStore.Request::key))
                .doesNotHaveDuplicates();
        assertThat(to.resolve("31")).hasContent("file 31");
    }

    @Test
    void theRecordOfAPrivateFileOutlastsARestart() throws Exception {
        LocalNode node = members(true, "").getFirst();
        pull(node, 0, FOLDER);
        node.stop();

        to = temp.resolve("again");
        pull(ring.join(node.config()), 0, FOLDER);

        assertThat(to.resolve("a")).hasContent("a");
        assertThat(downloads()).isOne();
    }

    private List<LocalNode> members(boolean arePrivate, String more) throws IOException, InterruptedException {
        ring.close();
        ring = LocalRing.withSecret(temp);
        return ring.grow(
                2,
                config -> config.more((arePrivate ? "" : "[urls]\nprivate = false\n") + more
                        + "\n[[registry]]\nname = '" + store.host() + "'"));
    }

    private static List<JsonNode> folders(LocalNode node) {
        return node.ringpull("ls", "--json")
                .json()
                .path("entries")
                .valueStream()
                .filter(entry -> entry.path("name").asText().equals(FOLDER))
                .toList();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aFolderIsPinnedRolledOutFoundAndTracedAsOneVersion(boolean isPrivate) throws Exception {
        store.objects.putAll(Map.of("m/sub/b c", utf8("b"), "m/empty", new byte[0], "m/summed", utf8("sum")));
        store.checksummed.add("m/summed");
        List<LocalNode> nodes = members(isPrivate, "");
        LocalNode first = nodes.getFirst();
        LocalNode second = nodes.getLast();
        assertThat(second.run("holders", FOLDER).exitCode()).isEqualTo(5);

        JsonNode pinned = first.ringpull("pin", "--json", FOLDER).json().path("entries");

        assertThat(pinned).hasSize(1);
        assertThat(pinned.path(0).path("size_bytes").asInt()).isEqualTo(5);
        String version = pinned.path(0).path("version").asText();
        Await.until(
                "the other node finds all files",
                () -> second.run("holders", FOLDER).out().contains("complete on 1 of 2 nodes"));
        assertThat(second.ringpull("holders", FOLDER).out()).contains(FOLDER + " is " + version, "sub/b c");
        assertThat(first.ringpull("trace", FOLDER).out()).contains("FILE", "sub/b c", "origin");
        assertThat(first.ringpull("holders", FOLDER + "a").out()).contains("complete");

        store.requests.clear();
        assertThat(first.ringpull("pin", "--everywhere", FOLDER).out()).contains("pinned on 2 of 2 nodes");
        assertThat(folders(second)).singleElement().satisfies(folder -> {
            assertThat(folder.path("version").asText()).isEqualTo(version);
            assertThat(folder.path("private").asBoolean()).isEqualTo(isPrivate);
            assertThat(folder.path("pinned_by")).hasSize(1);
        });
        assertThat(second.ringpull("trace", "--everywhere", "--json", FOLDER)
                        .json()
                        .path("nodes_downloaded")
                        .asInt())
                .isEqualTo(2);
        assertThat(second.ringpull("ls", "--everywhere", FOLDER).out())
                .contains("2 of 2")
                .doesNotContain("is not complete");
        first.stop();
        assertThat(pull(second, 0, FOLDER).out())
                .endsWith(to + " has 4 of 4 files\n")
                .containsPattern("4 files in .* 5 B already here")
                .doesNotContain("1 of 1", "layer", "1 blob");
        assertThat(to.resolve("sub/b c")).hasContent("b");
        assertThat(store.requests)
                .as("the copy includes the records of its versions")
                .noneMatch(request -> request.isDownload() && !request.key().equals("m/empty"));

        store.objects.put("m/a", utf8("A"));
        assertThat(second.ringpull("holders", FOLDER).out())
                .contains("no node has this version", "complete on 0 of")
                .doesNotContain(version);
    }

    @Test
    void aLongListingIsRolledOutAndAChangingOneIsNot() throws Exception {
        IntStream.range(0, 70).forEach(i -> store.objects.put("m/" + "long/".repeat(190) + i, utf8("file " + i)));
        LocalNode node = members(false, "").getFirst();
        store.rule = request -> {
            if (request.isDownload()) {
                store.objects.putIfAbsent("m/late", utf8("late"));
            }
            return "";
        };

        Ran changed = node.run("pull", "--everywhere", FOLDER);

        assertThat(changed.exitCode()).isOne();
        assertThat(changed.err()).contains(FOLDER + " changed during the pull");
        assertThat(folders(node)).isEmpty();
        node.ringpull("pull", "--everywhere", "--exclude=a", FOLDER);
        assertThat(folders(ring.nodes().getLast()).getFirst().path("blobs").asInt())
                .isEqualTo(71);
    }

    /** Replaces a file with one of the same size, from the first request for it until the folder is listed again. */
    private void replaceBetweenListings(String key) {
        byte[] listed = utf8("old");
        byte[] other = utf8("new");
        store.objects.put(key, listed);
        store.rule = request -> {
            if (request.key().equals(key)) {
                store.objects.put(key, other);
            } else if (request.text().matches(".*prefix=m/[&\\[].*")) {
                store.objects.put(key, listed);
            }
            return "";
        };
    }

    @ParameterizedTest
    @CsvSource({"true, false", "true, true", "false, false"})
    void aFileIsReadOnlyAsItWasListed(boolean hasTags, boolean hasChecksum) throws Exception {
        store.hasTags = hasTags;
        if (hasChecksum) {
            store.checksummed.add("m/b");
        }
        replaceBetweenListings("m/b");
        LocalNode node = node("64 MiB");

        for (String command : List.of(
                "pull --atomic --to=" + to, "pull --to=" + temp + "/plain", "pull", "pin", "pull --everywhere")) {
            Ran ran = node.run((command + " " + FOLDER).split(" ", -1));
            assertThat(ran.exitCode()).as(command).isOne();
            assertThat(ran.err()).contains(FOLDER + "b changed during the pull");
        }

        assertThat(to).doesNotExist();
        assertThat(temp.resolve("plain/b")).doesNotExist();
        assertThat(folders(node)).isEmpty();
    }

    @Test
    void anOrdinaryUserReadsAFileOnlyAsItWasListed() throws Exception {
        replaceBetweenListings("m/b");
        Path socket = Config.Users.socket(
                members(true, "[users]\ngroups = ['*']").getFirst().socket());

        assertThat(Ran.against(socket, "pull", "--to=" + to, FOLDER).exitCode()).isOne();

        assertThat(to.toFile().list()).containsExactly("a");
    }

    @Test
    void anUnchangedObjectIsNotDownloadedAgainButItsServerStillDecides() throws Exception {
        LocalNode node = node("8 MiB");
        store.objects.put("m/z", new byte[9 * MIB]);
        pull(node, 0, FOLDER);
        node.awaitIdle();
        long downloaded = node.fromOrigin();

        pull(node, 0, FOLDER);

        assertThat(node.fromOrigin()).isEqualTo(downloaded);
        store.rule = request -> request.key().equals("m/z") ? "403 AccessDenied" : "";
        pull(node, 1, FOLDER);
    }

    @Test
    void prefetchReadsAFileOnlyAsItWasListed() throws Exception {
        replaceBetweenListings("m/b");

        LocalNode node = ring.start(ring.config("n1")
                .more("[prefetch]\nmodels = ['" + FOLDER + "']\n[[registry]]\nname = '" + store.host() + "'"));

        Await.until("it reports the change", () -> node.run("status").out().contains(FOLDER + "b"));
        assertThat(folders(node)).map(folder -> folder.path("kind").asText()).containsExactly("hidden");
        assertThat(node.ringpull("rm", FOLDER, "--json").json().findValuesAsText("blobs"))
                .containsExactly("1");
    }

    /** With the smaller store, the last file is downloaded while it is written. */
    @ParameterizedTest
    @ValueSource(strings = {"64 MiB", "8 MiB"})
    void aFolderThatChangesDuringItsLastDownloadIsNotPublished(String quota) throws Exception {
        LocalNode node = node(quota);
        pull(node, 0, "--atomic", FOLDER);
        store.objects.put("m/z", new byte[9 * MIB]);
        store.rule = request -> {
            if (request.isDownload() && request.key().equals("m/z")) {
                store.objects.putIfAbsent("m/late", utf8("late"));
            }
            return "";
        };

        assertThat(pull(node, 1, "--atomic", FOLDER).err()).contains(FOLDER + " changed");
        assertThat(to.toFile().list()).containsExactly("a");

        pull(node, 0, "--atomic", FOLDER);
        assertThat(to.toFile().list()).containsExactlyInAnyOrder("a", "late", "z");
    }

    @Test
    void aSecondPullAddsNothingToTheFilesOfAnotherVersion() throws Exception {
        LocalNode node = node("64 MiB");
        store.rule = request -> {
            if (request.isDownload()) {
                store.objects.putIfAbsent("m/0", utf8("new"));
            }
            return "";
        };
        assertThat(pull(node, 1, FOLDER).err()).contains(FOLDER + " changed");
        store.objects.putAll(Map.of("m/a", utf8("A"), "m/z", utf8("new")));

        assertThat(pull(node, 1, FOLDER).err()).contains("a exists with different content", "empty it");
        String url = "http://" + store.host() + "/models/m/";
        pull(node, 1, url + "0", url + "a");
        assertThat(to.toFile().list()).containsExactly("a");

        Files.writeString(to.resolve("a"), "A");
        pull(node, 0, FOLDER);
        assertThat(to.toFile().list()).containsExactlyInAnyOrder("0", "a", "z");
    }

    @Test
    void withoutETagsTheTimeTellsVersionsOfOneSizeApart() throws Exception {
        store.hasTags = false;
        LocalNode node = node("64 MiB");
        String before = node.ringpull("pin", FOLDER).out();
        assertThat(node.ringpull("holders", FOLDER).out()).contains("complete on 1 of 1");

        store.objects.put("m/a", utf8("A"));

        pull(node, 0, FOLDER);
        assertThat(to.resolve("a")).hasContent("A");
        assertThat(node.ringpull("pin", FOLDER).out())
                .doesNotContain(before.lines().toList().getLast());
    }

    @Test
    void aPrivateFolderIsPinnedAlthoughItsListingHasOtherETags() throws Exception {
        store.pages = page -> page.replace("<ETag>\"", "<ETag>\"listed");

        assertThat(members(true, "")
                        .getFirst()
                        .ringpull("pin", "--everywhere", FOLDER)
                        .out())
                .contains(", private", "2 of 2");
    }

    @Test
    void aFolderThatNearlyFillsTheStoreStaysPinnedAndIsUpdated() throws Exception {
        store.objects.putAll(Map.of("m/kept", OriginContract.random(4 << 20), "m/replaced", new byte[4 << 20]));
        LocalNode node = ring.start(ring.config("n1")
                .quota("10 MiB")
                .more("[prefetch]\nmodels = ['" + FOLDER + "']\n[[registry]]\nname = '" + store.host() + "'"));
        awaitPrefetched(node);
        node.ringpull("pin", FOLDER);
        node.ringpull("unpin", FOLDER);

        store.objects.put("m/replaced", new byte[8 << 20]);
        node.stop();
        LocalNode full = ring.start(node.config());
        Await.until("it does not fit", () -> full.run("status").out().contains("not enough space"));
        assertThat(folders(full).getFirst().path("pinned_by")).hasSize(1);

        byte[] next = new byte[(4 << 20) + 1];
        store.objects.put("m/replaced", next);
        full.stop();
        LocalNode updated = ring.start(node.config());
        Await.until(
                "it is updated",
                () -> folders(updated).stream()
                        .anyMatch(folder -> folder.path("size_bytes").asInt() == (4 << 20) + next.length));
        awaitPrefetched(updated);
    }

    @Test
    void pinTakesTheStoredFilesIfTheBucketCannotBeListed() throws Exception {
        LocalNode node = node("64 MiB");
        pull(node, 0, FOLDER);
        store.rule = _ -> "403 AccessDenied";

        Ran ran = node.run("pin", FOLDER);

        assertThat(ran.exitCode())
                .as("no listing says that they are one version")
                .isEqualTo(3);
        assertThat(ran.out()).contains("pinned " + FOLDER + "a");
        assertThat(ran.err()).contains("pinned the version on this node, because the pull failed");
    }

    @Test
    void aFileThatHasBecomePrivateIsRolledOutAsPrivate() throws Exception {
        List<LocalNode> nodes = members(false, "");
        pull(nodes.getFirst(), 0, FOLDER + "a");
        nodes.getFirst().stop();
        LocalNode first =
                ring.join(ring.config(nodes.getFirst().name()).more("[[registry]]\nname = '" + store.host() + "'"));

        JsonNode rolledOut =
                first.ringpull("pull", "--everywhere", "--json", FOLDER + "a").json();

        assertThat(rolledOut.path("contents").path(0).path("private").asBoolean())
                .isTrue();
        assertThat(nodes.getLast().storedFile(Digest.of(utf8("a")))).doesNotExist();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void prefetchFollowsAFolderAndKeepsItDuringAnOutage(boolean isPrivate) throws Exception {
        store.objects.putAll(Map.of("m/left.bin", utf8("out"), "m/empty", new byte[0]));
        // Both begin in a settled ring. The first node has no seed, so at its start it would not wait for the second.
        List<LocalNode> nodes = members(isPrivate, "");
        String prefetch = "\n[prefetch]\nmodels = ['" + FOLDER + "']\nexclude = ['*.bin']";
        ring.atOnce(nodes, member -> {
            LocalNode.write(member.config().more(member.config().more() + prefetch));
            return member.ringpull("reload");
        });
        for (LocalNode member : nodes) {
            awaitPrefetched(member);
        }
        LocalNode node = nodes.getFirst();
        NodeConfig config = node.config().more(node.config().more() + prefetch);
        JsonNode before = folders(node).getFirst();
        assertThat(before.path("size_bytes").asInt()).isOne();
        assertThat(store.requests)
                .filteredOn(request -> request.isDownload() && request.key().equals("m/a"))
                .hasSize(1);

        store.objects.put("m/a", utf8("new"));
        node.stop();
        LocalNode restarted = ring.join(config);
        Await.until(
                "only the new version is pinned",
                () -> folders(restarted).stream()
                        .filter(folder -> !folder.path("pinned_by").isEmpty())
                        .map(folder -> folder.path("size_bytes").asInt())
                        .toList()
                        .equals(List.of(3)));
        assertThat(folders(restarted).getFirst().path("pinned_by")).hasToString("[\"prefetch\"]");

        store.rule = _ -> "403 AccessDenied";
        restarted.stop();
        LocalNode refused = ring.join(config);
        awaitPrefetched(refused);
        Await.until("the problem", () -> refused.run("status", "--json").out().contains("stays at its stored version"));
    }

    @Test
    void prefetchWaitsForASeedThatHasNotAnsweredYet() throws Exception {
        try (ServerSocket seed = new ServerSocket(0, 0, InetAddress.getLoopbackAddress())) {
            LocalNode node = ring.start(ring.config("late")
                    .joining("127.0.0.1:" + seed.getLocalPort())
                    .more("[[registry]]\nname = '" + store.host() + "'"));
            Await.until(
                    "the node to be its own home",
                    () -> node.ringpull("members", "--json").out().contains("\"eligible\":true"));

            LocalNode.write(node.config().more(node.config().more() + "\n[prefetch]\nmodels = ['" + FOLDER + "']"));
            node.ringpull("reload");

            Await.until(
                    "the prefetch to wait",
                    () -> node.run("status", "--json").out().contains("is joining its ring"));
            assertThat(store.requests).isEmpty();
        }
    }

    private static void awaitPrefetched(LocalNode node) throws Exception {
        Await.until(
                node + " has the folder", () -> node.metric("ringpull_prefetch_names", Map.of("state", "here")) == 1);
    }

    @Test
    void theFilesOfAFolderComeInParallelWhateverTheirKeys() throws Exception {
        List<String> keys = List.of("a b+c", "100%20", "q?x#y&z", "deep//twice", "/first", "./dot", "x/./y");
        keys.forEach(key -> store.objects.put("m/" + key, utf8(key)));
        store.objects.putAll(Map.of("m/", new byte[0], "m/empty", new byte[0], "m/left.bin", utf8("out")));
        CountDownLatch together = new CountDownLatch(4);
        store.rule = request -> {
            if (request.isDownload()) {
                together.countDown();
                together.await();
            }
            return "";
        };
        LocalNode node = node("64 MiB");

        Ran ran = pull(node, 0, FOLDER, "--exclude=*.bin", "--json");

        keys.forEach(key -> assertThat(Path.of(to + "/" + key)).hasContent(key));
        assertThat(to.resolve("empty")).isEmptyFile();
        assertThat(to.resolve("left.bin")).doesNotExist();
        assertThat(ran.out().lines()).hasSize(9);
        assertThat(ran.json().path("image").asText()).isEqualTo(FOLDER + "x/./y");

        assertThat(ran.json().path("bytes_from_origin").asInt()).isEqualTo("x/./y".length());
        assertThat(store.requests)
                .filteredOn(request -> request.key().equals("m/a"))
                .hasSize(1);

        assertThat(Ran.pull(node.socket(), Map.of(), FOLDER).out()).contains(FOLDER + "a b+c is sha256:");

        store.objects.put("m/../out", utf8("x"));
        assertThat(pull(node, 1, FOLDER).err()).contains("1 of 11 pulls failed");
        assertThat(temp.resolve("out")).doesNotExist();
        pull(node, 5, FOLDER, "--include=none");
    }

    @Test
    void aFolderLargerThanTheStoreStillPassesThroughIt() throws Exception {
        for (int i = 0; i < 5; i++) {
            store.objects.put("m/" + i, OriginContract.random(3 * MIB + i));
        }
        LocalNode node = node("8 MiB");

        assertThat(Ran.pull(node.socket(), Map.of(), FOLDER).err()).contains("not enough space");
        assertThat(pull(node, 0, FOLDER).out()).doesNotContain("not cached");
        assertThat(store.requests).filteredOn(ObjectStore.Request::isDownload).hasSize(6);
    }

    @ParameterizedTest
    @ValueSource(strings = {"64 MiB", "8 MiB"})
    void aUrlIsSignedAgainWhenItsCredentialsExpire(String quota) throws Exception {
        byte[] data = OriginContract.random(20 * MIB);
        store.objects.put("m/large", data);
        store.rule = request -> {
            if (!request.isDownload() || request.text().contains("credential=second")) {
                return "";
            }
            useKey("second");
            return "400 ExpiredToken";
        };
        LocalNode node = node(quota);

        pull(node, 0, FOLDER);

        assertThat(Digest.of(Files.readAllBytes(to.resolve("large")))).isEqualTo(Digest.of(data));
        assertThat(node.fromOrigin()).isLessThan(data.length * 3L / 2);

        store.rule = request -> request.method().equals("HEAD") ? "" : "400 ExpiredToken";
        assertThat(pull(node, 1, FOLDER + "a").err()).contains("ExpiredToken");
    }

    @Test
    void theChecksumOfTheUploadVerifiesTheDownload() throws Exception {
        store.objects.put("m/b", utf8("b"));
        store.checksummed.addAll(List.of("m/a", "m/b"));
        store.rule = request -> {
            if (request.method().equals("GET") && !request.key().isEmpty()) {
                store.objects.put(request.key(), utf8("x"));
            }
            return "";
        };
        LocalNode node = node("64 MiB");

        assertThat(pull(node, 1, FOLDER + "a").err())
                .contains(Digest.of(utf8("a")).toString());
        try (S3Session session = new S3Session(Map.of(), false)) {
            assertThat(BucketFiles.of(
                                    new Reference.Bucket(FOLDER),
                                    PathFilter.ALL,
                                    session.open(new Reference.Bucket(FOLDER)))
                            .files()
                            .getLast()
                            .digest())
                    .contains(Digest.of(utf8("b")));
        }
    }

    @Test
    void theRequesterPaysOnlyOnRequest() throws Exception {
        store.rule =
                request -> request.text().matches(".*x-amz-request-payer=\\[?requester.*") ? "" : "403 AccessDenied";
        LocalNode node = node("64 MiB");

        assertThat(pull(node, 1, FOLDER + "a").err()).contains("403 AccessDenied", "--request-payer requester");
        pull(node, 0, FOLDER + "a", FOLDER, "--request-payer", "requester");

        assertThat(store.requests.stream()
                        .filter(ObjectStore.Request::isDownload)
                        .findFirst()
                        .orElseThrow()
                        .text())
                .containsPattern("x-amz-signedheaders=host[&\\[]");
    }

    /** Only the proxy knows the store's name. */
    @Test
    void theBucketIsInTheHostNameIfTheProfileOrTheStoreSaysSo() throws Exception {
        System.setProperty("aws.endpointUrlS3", "http://store.test");
        Map<String, String> proxy = Map.of("HTTP_PROXY", store.host());
        assertThat(list(FOLDER, proxy).getFirst().link().url()).startsWith("http://store.test/models/m/a?");

        Files.writeString(temp.resolve("config"), "[default]\ns3 =\n  addressing_style = virtual\n");
        assertThat(list(FOLDER, proxy).getFirst().link().url()).startsWith("http://models.store.test/m/a?");

        store.rule = request -> request.host().startsWith("models.") ? "" : "400 PathStyleRequestNotAllowed";
        Files.delete(temp.resolve("config"));
        assertThat(list(FOLDER + "a", proxy).getFirst().link().url()).startsWith("http://models.store.test/m/a?");

        Files.writeString(temp.resolve("config"), "[default]\ns3 =\n  addressing_style = path\n");
        assertThatThrownBy(() -> list(FOLDER, proxy)).hasMessageContaining("addressing_style = virtual");
    }

    /** Opening a bucket and making a link send no request. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void usEast1IsReachedUnderTheRegionsOwnName(boolean isAnonymous) throws Exception {
        System.clearProperty("aws.endpointUrlS3");
        System.clearProperty("aws.endpointUrl");
        if (isAnonymous) {
            Files.delete(temp.resolve("credentials"));
        }
        try (S3Session session = new S3Session(Map.of("HTTPS_PROXY", store.host()), false)) {
            assertThat(session.open(new Reference.Bucket(FOLDER))
                            .link("a")
                            .file()
                            .url())
                    .startsWith("https://models.s3.us-east-1.amazonaws.com/a");
        }
    }

    @Test
    void aStoreWithTlsIsReachedThroughHttpsProxy() throws Exception {
        System.setProperty("aws.endpointUrlS3", "https://store.test");
        try (ServerSocket proxy = new ServerSocket(0, 0, InetAddress.getLoopbackAddress())) {
            List<String> lines = new CopyOnWriteArrayList<>();
            var _ = ring.inBackground(() -> {
                while (true) {
                    try (Socket client = proxy.accept()) {
                        new BufferedReader(new InputStreamReader(client.getInputStream(), StandardCharsets.UTF_8))
                                .lines()
                                .takeWhile(line -> !line.isEmpty())
                                .forEach(lines::add);
                        client.getOutputStream().write(utf8("HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n"));
                    }
                }
            });

            assertThatThrownBy(
                            () -> list(FOLDER, Map.of("HTTPS_PROXY", "http://a:b@127.0.0.1:" + proxy.getLocalPort())))
                    .hasMessageContaining("the proxy answered 502");
            assertThat(lines).contains("CONNECT store.test:443 HTTP/1.1", "Proxy-Authorization: Basic YTpi");
        }
    }

    @Test
    void aListingIsCompleteOrFails() throws Exception {
        Stream.of("b", "c", "d", "e", "f", "g", "h", "i").forEach(key -> store.objects.put("m/" + key, utf8(key)));
        AtomicInteger refusals = new AtomicInteger(5);
        store.rule = request ->
                request.text().contains("continuation-token") && refusals.getAndDecrement() > 0 ? "503 SlowDown" : "";
        assertThat(list(FOLDER, Map.of())).hasSize(9);

        for (String token : List.of("", "4")) {
            store.pages = page -> page.replace("Token>8<", "Token>" + token + "<");
            assertThatThrownBy(() -> list(FOLDER, Map.of())).hasMessageContaining("is incomplete");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"UTF-8", "UTF-16LE"})
    void aProfileFromWindowsIsRead(Charset charset) throws Exception {
        Path file = temp.resolve("credentials");
        Files.write(
                file, (Character.toString(0xfeff) + Files.readString(file).replace("\n", "\r\n")).getBytes(charset));

        assertThat(list(FOLDER, Map.of()).getFirst().link().url()).contains("Credential=first");
    }

    @Test
    void aRenewalWaitsForACredentialsFileThatIsBeingRewritten() throws Exception {
        try (S3Session session = new S3Session(Map.of(), false)) {
            BucketStore bucket = session.open(new Reference.Bucket(FOLDER));
            BucketStore.Renewal renewal = bucket.link("a").renewal();
            Files.writeString(temp.resolve("credentials"), "");
            Future<String> renewed = ring.inBackground(() -> {
                renewal.run();
                return bucket.link("a").file().url();
            });
            assertThatThrownBy(() -> renewed.get(300, TimeUnit.MILLISECONDS)).isInstanceOf(TimeoutException.class);

            useKey("second");

            assertThat(LocalRing.outcomeOf(renewed)).contains("Credential=second");
        }
    }

    @Test
    void aRefusalNamesTheCredentialsThatFailed() throws Exception {
        store.rule = _ -> "403 AccessDenied";
        Files.delete(temp.resolve("credentials"));
        Path config = temp.resolve("config");
        Map<String, String> messages = Map.of(
                "",
                "no credentials were found",
                "region = x",
                config + " is not a valid file",
                "[default]\nsso_start_url = x",
                "export-credentials",
                "[default]\naws_access_key_id = a",
                "aws_secret_access_key",
                "[default]\nrole_arn = arn:aws:iam::123456789012:role/r\nweb_identity_token_file = " + config,
                "the profile default cannot be used: 403");

        for (Map.Entry<String, String> message : messages.entrySet()) {
            System.setProperty(
                    "aws.configFile",
                    Files.writeString(config, message.getKey()).toString());
            assertThatThrownBy(() -> list(FOLDER + "a", Map.of())).hasMessageContaining(message.getValue());
        }
        Files.delete(config);
        System.setProperty("aws.profile", "missing");
        assertThatThrownBy(() -> list(FOLDER, Map.of())).hasMessageContaining("there is no profile missing");
        store.rule = _ -> "404 NoSuchBucket";
        assertThatThrownBy(() -> list(FOLDER + "a", Map.of())).hasMessageContaining("the bucket of");
    }

    @Test
    void anEmptyObjectWithFilesBelowItMarksAFolder() throws Exception {
        store.objects.putAll(
                Map.of("m/u", new byte[0], "m/u.txt", new byte[0], "m/u/v/w", utf8("w"), "m/a/b", utf8("b")));

        assertThat(list(FOLDER, Map.of()))
                .extracting(BucketObject::fileName)
                .containsExactlyInAnyOrder("a", "a/b", "u.txt", "u/v/w");
    }

    /** The command, the daemon's request for the first byte and its download can each meet the refusal. */
    @ParameterizedTest
    @CsvSource({"a, false", "'', false", "'', true"})
    void aRefusalHasTheStoresReasonAndNoOtherAdvice(String file, boolean isOnlyOfDownload) throws Exception {
        String token = "session/token+0123456789==";
        Files.writeString(temp.resolve("credentials"), "aws_session_token = " + token, StandardOpenOption.APPEND);
        store.rule = request -> request.key().equals("m/a") && (request.isDownload() || !isOnlyOfDownload)
                ? "403 AccessDenied " + token + " lacks kms:Decrypt."
                : "";

        assertThat(pull(node("64 MiB"), 1, FOLDER + file).err())
                .contains("AccessDenied: *** lacks kms:Decrypt)")
                .doesNotContainIgnoringCase("check")
                .doesNotContain("0123456789");
    }

    @Test
    void anyRefusalOfTheBareNameLeadsToTheFolder() throws Exception {
        store.rule = request -> request.key().equals("m") ? "412 PreconditionFailed no object" : "";
        assertThat(list("s3://models/m", Map.of())).hasSize(1);

        store.rule = request -> "403 AccessDenied no " + (request.key().isEmpty() ? "listing" : "object");
        assertThatThrownBy(() -> list("s3://models/m", Map.of())).hasMessageContainingAll("no listing", "no object");
    }

    @Test
    void anEmptyObjectIsAFileOnlyIfAListingShowsThatItMarksNoFolder() throws Exception {
        store.objects.putAll(Map.of("m", new byte[0], "done", new byte[0]));
        assertThat(list("s3://models/done", Map.of())).hasSize(1);

        store.rule = request -> request.key().isEmpty() ? "403 AccessDenied" : "";

        assertThat(pull(node("64 MiB"), 1, "s3://models/m").err()).contains("may mark a folder", "403 AccessDenied");
        assertThat(to).doesNotExist();
    }

    @ParameterizedTest
    @ValueSource(strings = {"--json", "--atomic"})
    void emptyFoldersAreCreatedButLeaveTheVersionAsItIs(String option) throws Exception {
        store.objects.put("m/full/b", utf8("b"));
        LocalNode node = node("64 MiB");
        pull(node, 0, option, FOLDER);
        String version = pinnedVersion(node);
        Stream.of("", "/", "./", "full/", "ensemble/", "ensemble//1/", "skipped/", "a/", "a/below/")
                .forEach(key -> store.objects.put("m/" + key, new byte[0]));

        pull(node, 0, option, "--exclude=skipped", FOLDER);

        assertThat(to.toFile().list()).containsExactlyInAnyOrder("a", "full", "ensemble");
        assertThat(to.resolve("ensemble/1")).isEmptyDirectory();
        assertThat(to.resolve("a")).hasContent("a");
        assertThat(pinnedVersion(node)).hasSize(64).isEqualTo(version);

        store.objects.put("m/../out/", new byte[0]);
        pull(node, 0, option, FOLDER);
        assertThat(to.toRealPath().resolveSibling("out")).doesNotExist();
    }

    private static String pinnedVersion(LocalNode node) {
        return node.ringpull("pin", "--json", FOLDER)
                .json()
                .at("/entries/0/version")
                .asText();
    }
}
