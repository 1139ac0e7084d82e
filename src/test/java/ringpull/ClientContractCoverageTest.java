package ringpull;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Lists what containerd and other clients need of a mirror, and checks that CI tests each row. A test named {@code row12…} covers
 * row 12. {@code -Dtest='*#row12*'} runs it.
 */
class ClientContractCoverageTest {
    private static final List<String> ROWS = """
        1 HEAD of a tag says digest, length and the manifest's own type
        2 manifests come by digest, byte for byte
        3 GET of a blob says its length, digest and type, and that ranges are served
        4 HEAD of a blob is 200 or 404
        5 a range is 206 with its exact place, and 416 behind the end
        6 several ranges come in one answer, and those that cannot are 400
        7 a manifest is served whatever range is asked for
        8 nothing is compressed on its way, whatever the client takes
        9 what nobody has is 404 soon, however many members there are
        10 what fails before the first byte is 403, 404 or 424, by its cause; 401 only passes the registry's own challenge on, once
        11 no byte leaves before it is proven or vouched for
        12 wrong bytes of one member are fetched elsewhere, and the pull goes on
        13 what fails in the middle of a blob ends early, and the client goes on at the registry
        14 an answer never ends in a reset
        15 a client is not kept waiting longer than it waits
        16 a daemon that stops harms no pull
        17 clients that want the same blob share one fetch
        18 clients that read a blob in parallel pieces cost no more than the blob
        19 the registry's name comes decoded from ns or a header, and digests need none
        20 the registry's name may stand in the path
        21 GET /v2/ is 200
        22 clients that take all from one place get all from here
        23 a tag means at once what its registry says
        24 containerd and the mirror share one copy, and running answers outlive its end
        25 what containerd holds is the ring's
        26 setup writes what every containerd reads, and takes it back
        27 setup finds what keeps containerd from the mirror
        28 images can be brought to containerd, and its broken downloads mended
        29 referrers are the registry's, or the client asks there
        30 the mirror is for this host, read-only, and keeps no client's credentials
        """.lines().toList();

    private static final Pattern NAME = Pattern.compile("row(\\d+)(?:And(\\d+))?[A-Z]");

    @Test
    void eachRowHasATestThatRunsInCiAndAsserts() {
        Set<String> covered = TestMethod.all()
                .filter(test -> NAME.matcher(test.method().getName()).lookingAt())
                .filter(test -> runsInCi(test) && asserts(test))
                .flatMap(test -> NAME.matcher(test.method().getName()).results())
                .flatMap(name -> Stream.of(name.group(1), name.group(2)))
                .filter(Objects::nonNull)
                .collect(Collectors.toSet());

        assertThat(ROWS.stream().filter(row -> !covered.contains(number(row))))
                .as("rows without such a test")
                .isEmpty();
        assertThat(covered).isSubsetOf(ROWS.stream().map(row -> number(row)).toList());
    }

    private static boolean runsInCi(TestMethod test) {
        return !test.tags().contains("long")
                && Stream.of(test.type(), test.method())
                        .flatMap(element -> Arrays.stream(element.getAnnotations()))
                        .map(annotation -> annotation.annotationType().getSimpleName())
                        .noneMatch(name -> name.matches("Disabled.*|Enabled.*|MaySkip"));
    }

    private static boolean asserts(TestMethod test) {
        return test.calls().stream().anyMatch(call -> call.to().toString().startsWith("Assertions.assert"));
    }

    private static String number(String row) {
        return row.substring(0, row.indexOf(' '));
    }
}
