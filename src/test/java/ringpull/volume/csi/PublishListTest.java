package ringpull.volume.csi;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.v1.PublishRights;

class PublishListTest {
    @Test
    void aNamespaceGetsItsOwnEntriesAndThoseForAll() {
        PublishList list = PublishList.parse(
                List.of("a=acme/canary", "a=ring://envs/*", "b=other"),
                List.of("*.names=5", "a.names=7", "*.size=1 KiB", "b.keep=4"));
        AllowList readable = AllowList.parse(List.of("*=ring://base", "b=ring://secret", "a=s3://models/*"));

        assertThat(list.rights("a", readable))
                .contains(PublishRights.newBuilder()
                        .addAllNames(List.of("ring://acme/canary", "ring://envs/*"))
                        .addReadable("ring://base")
                        .setBytesMax(1_024)
                        .setNamesMax(7)
                        .setCopiesMax(3)
                        .setKeepMax(10)
                        .build());
        assertThat(list.rights("c", readable)).isEmpty();
    }

    @Test
    void malformedEntriesAreRefused() {
        for (String name : List.of("acme/canary", "a=", "a=*/x", "a=hf://org/x", "a=x@1234")) {
            assertThatIllegalArgumentException().as(name).isThrownBy(() -> PublishList.parse(List.of(name), List.of()));
        }
        for (String limit : List.of("a=1", "a.bytes=1", "a.size=much", "a.keep=0", "a.copies=1", "a.names=-1")) {
            assertThatIllegalArgumentException()
                    .as(limit)
                    .isThrownBy(() -> PublishList.parse(List.of(), List.of(limit)));
        }
    }
}
