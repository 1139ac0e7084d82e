import java.io.BufferedOutputStream;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassFileVersion;
import java.lang.classfile.ClassHierarchyResolver;
import java.lang.classfile.ClassModel;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeTransform;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.jar.JarFile;
import java.util.jar.Manifest;
import java.util.regex.Pattern;
import java.util.zip.Deflater;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;

/**
 * Rewrites the libraries that the JVM would leave out of its AOT cache, and would read and check at every start:
 * {@code java -cp 'LIB/*' CacheableJars.java LIB}. Signed jars lose their signatures, and classes for Java 5 get the stack maps
 * of Java 7. Their code stays as it is.
 */
final class CacheableJars {
    private static final String JARS = "{bcprov,bcpkix,bcutil,picocli,asm,jnr-x86asm}-*.jar";
    private static final String NOTICE = "Changed by Ringpull's build: without signatures, and with stack maps.";
    private static final Pattern SIGNATURE = Pattern.compile("META-INF/[^/]*\\.(SF|RSA|DSA|EC)");

    private static final ClassFile CLASSES = ClassFile.of(
            ClassFile.StackMapsOption.GENERATE_STACK_MAPS,
            ClassFile.ClassHierarchyResolverOption.of(
                    ClassHierarchyResolver.ofResourceParsing(ClassLoader.getSystemClassLoader()).cached()));

    private CacheableJars() {}

    public static void main(String[] arguments) throws IOException {
        try (DirectoryStream<Path> jars = Files.newDirectoryStream(Path.of(arguments[0]), JARS)) {
            for (Path jar : jars) {
                rewrite(jar);
            }
        }
    }

    private static void rewrite(Path jar) throws IOException {
        Path fresh = jar.resolveSibling(jar.getFileName() + ".new");
        try (ZipFile from = new ZipFile(jar.toFile())) {
            if (NOTICE.equals(from.getComment())) {
                return;
            }
            try (ZipOutputStream out = new ZipOutputStream(new BufferedOutputStream(Files.newOutputStream(fresh)))) {
                out.setLevel(Deflater.BEST_SPEED);
                out.setComment(NOTICE);
                for (ZipEntry entry : from.stream().toList()) {
                    if (!SIGNATURE.matcher(entry.getName()).matches()) {
                        out.putNextEntry(new ZipEntry(entry.getName()));
                        out.write(changed(entry.getName(), from.getInputStream(entry).readAllBytes()));
                    }
                }
            }
        }
        Files.move(fresh, jar, StandardCopyOption.ATOMIC_MOVE);
    }

    private static byte[] changed(String name, byte[] bytes) throws IOException {
        if (name.equals(JarFile.MANIFEST_NAME)) {
            return withoutDigests(bytes);
        }
        return name.endsWith(".class") ? withStackMaps(bytes) : bytes;
    }

    /** A signed jar's manifest has one for each class, and the JVM keeps them all in its heap. */
    private static byte[] withoutDigests(byte[] manifest) throws IOException {
        Manifest changed = new Manifest(new ByteArrayInputStream(manifest));
        changed.getEntries().clear();
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        changed.write(bytes);
        return bytes.toByteArray();
    }

    private static byte[] withStackMaps(byte[] bytes) {
        ClassModel old = CLASSES.parse(bytes);
        if (old.majorVersion() >= ClassFile.JAVA_6_VERSION) {
            return bytes;
        }
        ClassTransform version = (builder, element) ->
                builder.with(element instanceof ClassFileVersion ? ClassFileVersion.of(ClassFile.JAVA_7_VERSION, 0) : element);
        byte[] fresh = CLASSES.transformClass(old, version.andThen(ClassTransform.transformingMethodBodies(CodeTransform.ACCEPT_ALL)));
        for (VerifyError error : CLASSES.verify(fresh)) {
            throw error;
        }
        return fresh;
    }
}
