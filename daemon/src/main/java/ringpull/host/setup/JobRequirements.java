package ringpull.host.setup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * What pyxis and enroot need on this node to start a container from the importer's file.
 *
 * @param options those of pyxis in {@code plugstack.conf}
 */
record JobRequirements(Path root, List<String> options) {
    private static final String SYSTEM_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
    private static final Pattern YES = Pattern.compile("(?i)1|y|yes|true");
    private static final Pattern NATIVE_OVERLAY = Pattern.compile("(?m)^[ \\t]*ENROOT_NATIVE_OVERLAYFS[ \\t=]+(\\S+)");

    List<SetupFinding> missing() throws IOException {
        List<String> programs = new ArrayList<>(List.of("enroot", usesSquashfuse() ? "squashfuse" : "unsquashfs"));
        if (usesSquashfuse() && !usesKernelOverlay()) {
            programs.add("fuse-overlayfs");
        }
        List<SetupFinding> findings = new ArrayList<>();
        for (String program : programs) {
            if (find(program).isEmpty()) {
                findings.add(new SetupFinding(
                        "jobs need " + program + " to start a container, and it is not on the PATH",
                        "install the package " + (program.equals("unsquashfs") ? "squashfs-tools" : program)));
            }
        }
        Path fuse = root.resolve("dev/fuse");
        if (usesSquashfuse() && (!Files.exists(fuse) || ((int) Files.getAttribute(fuse, "unix:mode") & 066) == 0)) {
            findings.add(new SetupFinding(
                    "use_squashfuse needs " + fuse + ", and ordinary users cannot open it",
                    "run: modprobe fuse && chmod 666 " + fuse));
        }
        return findings;
    }

    Optional<String> warning() throws IOException {
        return usesSquashfuse() && usesKernelOverlay()
                ? Optional.of(
                        "warning: with use_squashfuse, a job cannot remove a folder of its image (Input/output error)."
                                + " To allow that, install fuse-overlayfs, and set ENROOT_NATIVE_OVERLAYFS no in"
                                + " enroot.conf")
                : Optional.empty();
    }

    /** pyxis uses the last of several options. */
    private boolean usesSquashfuse() {
        String key = "use_squashfuse=";
        return options.reversed().stream()
                .filter(option -> option.startsWith(key))
                .limit(1)
                .anyMatch(option -> YES.matcher(option.substring(key.length())).matches());
    }

    /** enroot uses the first of several settings. */
    private boolean usesKernelOverlay() throws IOException {
        Path folder = find("enroot")
                .map(enroot -> enroot.resolveSibling("../etc/enroot").normalize())
                .filter(Files::isDirectory)
                .orElse(root.resolve("etc/enroot"));
        List<Path> files = new ArrayList<>(List.of(folder.resolve("enroot.conf")));
        if (Files.isDirectory(folder.resolve("enroot.conf.d"))) {
            try (Stream<Path> more = Files.list(folder.resolve("enroot.conf.d"))) {
                more.filter(file -> file.toString().endsWith(".conf")).sorted().forEach(files::add);
            }
        }
        for (Path file : files) {
            Matcher setting = NATIVE_OVERLAY.matcher(HostsDirectory.read(file).orElse(""));
            if (setting.find()) {
                return !setting.group(1).matches("(?i)no?|f|false");
            }
        }
        return true;
    }

    private Optional<Path> find(String program) {
        return Stream.of((System.getenv().getOrDefault("PATH", "") + ":" + SYSTEM_PATH).split(":", -1))
                .filter(folder -> folder.startsWith("/"))
                .map(folder -> Path.of(root.toString(), folder, program))
                .filter(Files::isExecutable)
                .findFirst();
    }
}
