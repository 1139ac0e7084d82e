package ringpull.api.control;

import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Lists of the fields that a caller without an administrator's rights may send and receive. */
public final class ListedFields {
    private ListedFields() {}

    /** Each line has a message's name, and then names of its fields. */
    public static Set<String> parse(String lines) {
        return lines.lines()
                .map(line -> line.split(" ", -1))
                .flatMap(words -> Stream.of(words).skip(1).map(field -> "ringpull.v1." + words[0] + "." + field))
                .collect(Collectors.toUnmodifiableSet());
    }

    /** Returns the message without the fields that are not listed. */
    public static Message part(Message message, Set<String> fields) {
        Message.Builder open = message.newBuilderForType();
        message.getAllFields().forEach((field, value) -> {
            if (!fields.contains(field.getFullName())) {
                return;
            }
            if (field.getJavaType() != FieldDescriptor.JavaType.MESSAGE) {
                open.setField(field, value);
            } else if (value instanceof List<?> elements) {
                elements.forEach(element -> open.addRepeatedField(field, part((Message) element, fields)));
            } else {
                open.setField(field, part((Message) value, fields));
            }
        });
        return open.build();
    }
}
