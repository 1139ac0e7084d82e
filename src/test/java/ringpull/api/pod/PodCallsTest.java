package ringpull.api.pod;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Descriptors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.v1.AdminProto;
import ringpull.v1.ControlProto;
import ringpull.v1.PublishProto;

class PodCallsTest {
    private static Stream<String> fields(Descriptors.Descriptor message) {
        return Stream.concat(
                message.getFields().stream().map(Descriptors.FieldDescriptor::getFullName),
                message.getNestedTypes().stream().flatMap(PodCallsTest::fields));
    }

    @Test
    void everyListedFieldExists() {
        assertThat(Stream.of(ControlProto.getDescriptor(), AdminProto.getDescriptor(), PublishProto.getDescriptor())
                        .flatMap(file -> file.getMessageTypes().stream())
                        .flatMap(PodCallsTest::fields))
                .containsAll(PodCalls.FIELDS);
    }
}
