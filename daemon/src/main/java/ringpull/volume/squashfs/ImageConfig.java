package ringpull.volume.squashfs;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import ringpull.core.blob.Digest;
import ringpull.core.layer.Declined;
import ringpull.core.squashfs.LayerTree;
import ringpull.core.squashfs.Tables;
import ringpull.core.squashfs.TreeBudget;
import ringpull.core.text.Mapper;

/** An image's config, and the files from which enroot and Apptainer take it when a container starts. */
final class ImageConfig {
    static final int BYTES_MAX = 1 << 20;
    private static final String APPTAINER = ".singularity.d/";
    private static final Pattern VARIABLE = Pattern.compile("(?s)([A-Za-z_]\\w*)=(.*)");

    private final JsonNode json;
    private final JsonNode settings;
    private final boolean isForApptainer;

    ImageConfig(byte[] bytes, boolean isForApptainer) throws Declined {
        this.isForApptainer = isForApptainer;
        try {
            json = Mapper.JSON.readTree(bytes);
        } catch (IOException e) {
            throw new Declined(Declined.Kind.MALFORMED, "its config is not JSON");
        }
        settings = json.path("config");
    }

    List<Digest> diffIds(int layers) throws Declined {
        List<String> texts = texts(json.path("rootfs").path("diff_ids"));
        List<Digest> diffIds =
                texts.stream().flatMap(text -> Digest.tryParse(text).stream()).toList();
        if (texts.size() != layers || diffIds.size() != layers) {
            throw new Declined(Declined.Kind.MALFORMED, "its config does not have one SHA-256 diffID for each layer");
        }
        return diffIds;
    }

    /** Appends the files, and returns the layer that has them. It goes on top of the image's layers. */
    LayerTree addFiles(String imageName, TreeBudget budget, Tables.Output out) throws IOException {
        LayerTree tree = new LayerTree(budget);
        int created = created();
        tree.addFolder("/", created);
        for (Map.Entry<String, String> file : files(imageName).entrySet()) {
            byte[] bytes = file.getValue().getBytes(StandardCharsets.UTF_8);
            tree.addFile(
                    file.getKey(),
                    file.getKey().startsWith(APPTAINER) ? 0755 : 0644,
                    out.sizeBytes(),
                    bytes.length,
                    created);
            out.append(ByteBuffer.wrap(bytes));
        }
        if (workingFolder().startsWith("/")) {
            tree.addFolder(workingFolder(), created);
        }
        return tree;
    }

    private int created() {
        try {
            return (int) Math.clamp(
                    OffsetDateTime.parse(json.path("created").asText()).toEpochSecond(), 0, 0xffffffffL);
        } catch (DateTimeParseException e) {
            return 0;
        }
    }

    private Map<String, String> files(String imageName) {
        Map<String, String> files = new TreeMap<>();
        files.put(
                "etc/environment",
                texts(settings.path("Env")).stream().map(line -> line + "\n").collect(Collectors.joining()));
        files.put(
                "etc/fstab",
                settings.path("Volumes")
                        .propertyStream()
                        .map(Map.Entry::getKey)
                        .sorted()
                        .map(path ->
                                "${ENROOT_ROOTFS}" + path + " " + path + " none x-create=dir,bind,rw,nosuid,nodev\n")
                        .collect(Collectors.joining()));
        files.put("etc/rc", script(imageName));
        files.put("etc/rc.local", "# /etc/rc reads these commands before it runs the image's entry point.\n");
        if (isForApptainer) {
            files.put(APPTAINER + "runscript", "#!/bin/sh\n" + start());
            // Apptainer knows both names. It completes PATH after the first, and applies --env after the second.
            files.put(APPTAINER + "env/10-docker2singularity.sh", exports());
            files.put(APPTAINER + "env/99-base.sh", """
                # --nv and --rocm put the host's libraries there.
                export LD_LIBRARY_PATH="${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}/.singularity.d/libs"
                """);
        }
        return files;
    }

    /** Apptainer has cleared the host's variables by then. Those that it keeps, such as HOME, must stay. */
    private String exports() {
        Map<String, String> variables = new LinkedHashMap<>();
        texts(settings.path("Env")).stream()
                .map(VARIABLE::matcher)
                .filter(Matcher::matches)
                .forEach(variable -> variables.put(variable.group(1), variable.group(2)));
        StringBuilder text = new StringBuilder(comment("The image's environment."));
        variables.forEach((name, value) -> text.append(name.equals("PATH") ? "" : "[ -n \"${" + name + ":-}\" ] || ")
                .append("export " + name + "=" + quoted(value) + "\n"));
        return text.toString();
    }

    /** pyxis skips the entry point and the command with an {@code exec} in rc.local. */
    private String script(String imageName) {
        StringBuilder text = new StringBuilder(comment("Made by Ringpull from " + imageName));
        settings.path("Labels")
                .properties()
                .forEach(label -> text.append(
                        comment(label.getKey() + " " + label.getValue().asText())));
        return text + """
            mkdir -p -- %1$s 2> /dev/null
            cd -- %1$s || exit 1
            unset OLDPWD
            [ ! -s /etc/rc.local ] || . /etc/rc.local
            """.formatted(quoted(workingFolder())) + start();
    }

    /** Arguments replace the image's command, but not its entry point. */
    private String start() {
        List<String> entryPoint = texts(settings.path("Entrypoint"));
        List<String> command = texts(settings.path("Cmd"));
        return "[ $# -gt 0 ] || set --"
                + words(entryPoint.isEmpty() && command.isEmpty() ? List.of("/bin/sh") : command) + "\nexec"
                + words(entryPoint) + " \"$@\"\n";
    }

    private String workingFolder() {
        String folder = settings.path("WorkingDir").asText("");
        return folder.isEmpty() ? "/" : folder;
    }

    private static String comment(String text) {
        return "# " + text.replace('\n', ' ') + "\n";
    }

    private static String words(List<String> words) {
        return words.stream().map(word -> " " + quoted(word)).collect(Collectors.joining());
    }

    /** Apptainer's own shell would keep a backslash before a quote. */
    private static String quoted(String word) {
        return "'" + word.replace("'", "'\"'\"'") + "'";
    }

    private static List<String> texts(JsonNode list) {
        return list.valueStream()
                .filter(value -> !value.isNull())
                .map(JsonNode::asText)
                .toList();
    }
}
