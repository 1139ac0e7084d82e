package ringpull;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.CodeElement;
import java.lang.classfile.MethodModel;
import java.lang.classfile.instruction.InvokeDynamicInstruction;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.constant.DirectMethodHandleDesc;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.platform.commons.annotation.Testable;
import org.junit.platform.commons.support.AnnotationSupport;
import org.junit.platform.commons.support.HierarchyTraversalMode;
import org.junit.platform.commons.support.ReflectionSupport;

/**
 * A test and the calls that its byte code can make, directly or through other classes under {@code src/test}. Calls within the
 * product are not followed.
 *
 * @param type the class that runs the test, which may have inherited the method
 */
record TestMethod(Class<?> type, Method method) {
    private static final Path CLASSES = Path.of(System.getProperty("ringpull.root", "."), "daemon/target/test-classes");
    private static final Map<String, Optional<ClassModel>> PARSED = new ConcurrentHashMap<>();
    private static final Map<Target, List<Call>> CALLS = new ConcurrentHashMap<>();

    /** A method with all its overloads. The class's name has the form {@code java/lang/String}. */
    record Target(String owner, String name) {
        /** For example {@code String.length}. */
        @Override
        public String toString() {
            return owner.substring(owner.lastIndexOf('/') + 1) + "." + name;
        }
    }

    record Call(Target from, Target to) {}

    static Stream<TestMethod> all() {
        return ReflectionSupport.streamAllClassesInClasspathRoot(
                        CLASSES.toAbsolutePath().normalize().toUri(),
                        type -> !Modifier.isAbstract(type.getModifiers()),
                        name -> name.endsWith("Test"))
                .flatMap(type -> ReflectionSupport.streamMethods(
                                type,
                                method -> AnnotationSupport.isAnnotated(method, Testable.class),
                                HierarchyTraversalMode.TOP_DOWN)
                        .map(method -> new TestMethod(type, method)));
    }

    /** Returns the tags of the method and its class. A test of the fast tier has none. */
    Set<String> tags() {
        return Stream.of(type, method)
                .flatMap(element -> AnnotationSupport.findRepeatableAnnotations(element, Tag.class).stream())
                .map(Tag::value)
                .collect(Collectors.toSet());
    }

    /** Returns the calls that the method itself can reach. */
    Set<Call> calls() {
        return reach(List.of(target(method)));
    }

    /** Like {@link #calls}, but includes the class's constructors, setup and teardown. */
    Set<Call> callsWithFixture() {
        List<Target> roots = new ArrayList<>(List.of(target(method), new Target(name(type), "<init>")));
        for (var phase : List.of(BeforeAll.class, BeforeEach.class, AfterEach.class, AfterAll.class)) {
            AnnotationSupport.findAnnotatedMethods(type, phase, HierarchyTraversalMode.TOP_DOWN)
                    .forEach(found -> roots.add(target(found)));
        }
        return reach(roots);
    }

    @Override
    public String toString() {
        return type.getSimpleName() + "#" + method.getName();
    }

    private Set<Call> reach(List<Target> roots) {
        Set<String> hierarchy = Stream.<Class<?>>iterate(type, each -> each != Object.class, Class::getSuperclass)
                .map(TestMethod::name)
                .collect(Collectors.toSet());
        Set<Call> calls = new HashSet<>();
        Set<Target> seen = new HashSet<>();
        Deque<Target> open = new ArrayDeque<>(roots);
        while (!open.isEmpty()) {
            Target next = open.remove();
            if (seen.add(next)) {
                if (hierarchy.contains(next.owner())) {
                    open.add(new Target(name(type), next.name())); // the test's class may override it
                }
                for (Call call : CALLS.computeIfAbsent(next, TestMethod::callsOf)) {
                    calls.add(call);
                    open.add(call.to());
                }
            }
        }
        return calls;
    }

    /** Includes the superclass's methods of the same name, which the class may have inherited. */
    private static List<Call> callsOf(Target from) {
        List<Call> calls = new ArrayList<>();
        PARSED.computeIfAbsent(from.owner(), TestMethod::parse).ifPresent(model -> {
            model.superclass()
                    .ifPresent(parent -> calls.add(new Call(from, new Target(parent.asInternalName(), from.name()))));
            for (MethodModel method : model.methods()) {
                if (method.methodName().equalsString(from.name())) {
                    method.code().stream()
                            .flatMap(code -> code.elementStream().flatMap(TestMethod::targets))
                            .forEach(to -> calls.add(new Call(from, to)));
                }
            }
        });
        return calls;
    }

    /** Returns the method that an instruction calls, or that it refers to in a lambda or method reference. */
    static Stream<Target> targets(CodeElement instruction) {
        return switch (instruction) {
            case InvokeInstruction call ->
                Stream.of(new Target(call.owner().asInternalName(), call.name().stringValue()));
            case InvokeDynamicInstruction lambda ->
                lambda.bootstrapArgs().stream()
                        .filter(DirectMethodHandleDesc.class::isInstance)
                        .map(DirectMethodHandleDesc.class::cast)
                        .map(handle -> new Target(
                                handle.owner().descriptorString().replaceAll("^L|;$", ""), handle.methodName()));
            default -> Stream.empty();
        };
    }

    private static Optional<ClassModel> parse(String name) {
        Path file = CLASSES.resolve(name + ".class");
        try {
            return Files.exists(file) ? Optional.of(ClassFile.of().parse(file)) : Optional.empty();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Target target(Method method) {
        return new Target(name(method.getDeclaringClass()), method.getName());
    }

    private static String name(Class<?> type) {
        return type.getName().replace('.', '/');
    }
}
