package ringpull.host.setup;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/**
 * Installs the importer for pyxis. It is a shell script outside the package, and is never deleted, so the path in {@code plugstack.conf}
 * works whatever happens to Ringpull. The script also stores the settings, because users cannot read the daemon's configuration.
 */
public final class PyxisSetup {
    private static final String BYPASSED = "var/lib/ringpull-importer/bypassed";
    private static final Duration BYPASS_SHOWN = Duration.ofHours(1);

    /** Neither the script, nor plugstack.conf, nor systemd-tmpfiles needs quotes for these. */
    private static final Pattern PLAIN_PATH = Pattern.compile("[\\w/.+@:,=-]+");

    /** The variables at the top of the script. */
    public enum Setting {
        PROGRAM,
        SOCKET,
        /** Separated by spaces. The first is in use. */
        CACHES,
        LIMIT,
        USER_LIMIT,
        WHEN_DOWN,
        VERIFIER,
        BYPASSED;

        private Matcher in(String script) {
            return Pattern.compile("(?m)(?<=^" + name().toLowerCase(Locale.ROOT) + "=')[^'\\n]*")
                    .matcher(script);
        }
    }

    private final Path root;
    private final Path script;
    private final Path tmpfiles;
    private final Path bypassed;
    private final Plugstack plugstack;
    private final boolean dryRun;
    private final HostsChanges changes;

    public PyxisSetup(Path root, Optional<Path> plugstack, boolean dryRun) {
        this.root = root;
        this.script = root.resolve("usr/local/libexec/ringpull-importer");
        this.tmpfiles = root.resolve("etc/tmpfiles.d/ringpull-importer.conf");
        this.bypassed = root.resolve(BYPASSED);
        this.plugstack = new Plugstack(plugstack.orElse(root.resolve("etc/slurm/plugstack.conf")), script);
        this.dryRun = dryRun;
        this.changes = new HostsChanges(dryRun);
    }

    /** Reports a recent fallback to enroot. The script only touches a file, so no user's text reaches the daemon. */
    public static List<Problem> problems(Path root, Instant now) {
        Instant at = Instant.ofEpochMilli(root.resolve(BYPASSED).toFile().lastModified());
        return Duration.between(at, now).abs().compareTo(BYPASS_SHOWN) > 0
                ? List.of()
                : List.of(new Problem(
                        ProblemType.IMPORTER_BYPASSED,
                        "a Slurm job imported its image with enroot instead of Ringpull (last at "
                                + at.truncatedTo(ChronoUnit.SECONDS)
                                + "): see why with journalctl -t ringpull-importer"));
    }

    /** @param given these replace the installed settings */
    public ClientOutcome apply(Map<Setting, String> given) throws SetupFailed {
        try {
            Map<Setting, String> settings = new EnumMap<>(Map.of(
                    Setting.PROGRAM, "/usr/lib/ringpull/ringpull",
                    Setting.SOCKET, "/run/ringpull/control.sock",
                    Setting.LIMIT, "20%",
                    Setting.USER_LIMIT, "10%"));
            settings.putAll(installed());
            List<ImporterCache> earlier = caches(settings);
            ImporterCache cache = ImporterCache.checked(Optional.ofNullable(given.get(Setting.CACHES))
                    .map(Path::of)
                    .or(() -> earlier.stream().findFirst().map(ImporterCache::directory))
                    .orElse(root.resolve("var/cache/ringpull")));
            List<ImporterCache> former = earlier.stream()
                    .filter(other -> !other.equals(cache) && Files.exists(other.steps()))
                    .toList();
            settings.putAll(given);
            settings.put(Setting.VERIFIER, ImageVerifier.standardFile(root).toString());
            settings.put(Setting.BYPASSED, bypassed.toString());
            check(cache, settings);
            settings.put(
                    Setting.CACHES,
                    Stream.concat(Stream.of(cache), former.stream())
                            .map(each -> each.directory().toString())
                            .collect(Collectors.joining(" ")));
            install(cache, former, settings);
            if (!dryRun && !Files.isExecutable(script)) {
                throw new SetupFailed("jobs could not run " + script + ": mount its file system without noexec");
            }
            List<SetupFinding> findings = new ArrayList<>(plugstack.add(changes));
            Optional<List<String>> options = plugstack.options();
            if (options.isPresent()) {
                findings.addAll(new JobRequirements(root, options.get()).missing());
            }
            return outcome(former, findings);
        } catch (IOException e) {
            throw new SetupFailed("the importer cannot be installed", e);
        }
    }

    /** Describes the installed settings in one line, after any warning. */
    public String describe() throws IOException {
        Map<Setting, String> settings = installed();
        Optional<String> warning = new JobRequirements(root, plugstack.options().orElse(List.of())).warning();
        return warning.map(line -> line + "\n").orElse("") + "options in effect: --cache "
                + caches(settings).getFirst().directory() + " --limit "
                + settings.get(Setting.LIMIT) + " --user-limit " + settings.get(Setting.USER_LIMIT)
                + (settings.containsKey(Setting.WHEN_DOWN) ? " --when-down " + settings.get(Setting.WHEN_DOWN) : "");
    }

    private void check(ImporterCache cache, Map<Setting, String> settings) throws SetupFailed, IOException {
        String program = settings.getOrDefault(Setting.PROGRAM, "");
        for (String path : List.of("" + script, "" + cache.directory(), program, "" + settings.get(Setting.SOCKET))) {
            if (!PLAIN_PATH.matcher(path).matches()) {
                throw new SetupFailed(path + " has a space or a special character: choose another path");
            }
        }
        if (!Files.isExecutable(Path.of(program))) {
            throw new SetupFailed(program + " is missing: install the package, or name the program with --program");
        }
        ImporterCache.checkPlace(script.resolveSibling(""));
    }

    private void install(ImporterCache cache, List<ImporterCache> former, Map<Setting, String> settings)
            throws IOException {
        changes.record(cache.directory(), !Files.exists(cache.shared()));
        if (!dryRun) {
            cache.create();
            ImporterCache.createForAll(script.resolveSibling(""));
            ImporterCache.createForAll(bypassed.resolveSibling(""));
            Files.write(bypassed, new byte[0]);
            Files.setAttribute(bypassed, "unix:mode", 0622);
            Files.setLastModifiedTime(bypassed, FileTime.fromMillis(0));
        }
        changes.write(
                tmpfiles,
                "# Written by \"ringpull setup pyxis\".\n" + cache.tmpfiles(true)
                        + former.stream().map(other -> other.tmpfiles(false)).collect(Collectors.joining()));
        writeScript(settings);
    }

    public ClientOutcome undo() throws SetupFailed {
        try {
            List<SetupFinding> findings = plugstack.remove(changes);
            Map<Setting, String> installed = installed();
            if (installed.containsKey(Setting.PROGRAM)) {
                writeScript(Map.of(Setting.CACHES, installed.getOrDefault(Setting.CACHES, "")));
            }
            for (Path file : List.of(tmpfiles, bypassed)) {
                if (Files.exists(file)) {
                    changes.remove(file);
                }
            }
            if (!dryRun) {
                var _ = bypassed.resolveSibling("").toFile().delete();
            }
            return outcome(caches(installed), findings);
        } catch (IOException e) {
            throw new SetupFailed("the importer cannot be switched off", e);
        }
    }

    /** Empties these caches, and adds them to the outcome. */
    private ClientOutcome outcome(List<ImporterCache> unused, List<SetupFinding> findings) throws IOException {
        List<Path> removed = new ArrayList<>(changes.removed());
        for (ImporterCache cache : unused) {
            if (cache.remove(dryRun)) {
                removed.add(cache.shared());
            }
        }
        return new ClientOutcome(changes.written(), changes.changed(), removed, findings);
    }

    private static List<ImporterCache> caches(Map<Setting, String> settings) {
        return Stream.of(settings.getOrDefault(Setting.CACHES, "").split(" ", -1))
                .filter(path -> path.startsWith("/"))
                .map(path -> new ImporterCache(Path.of(path)))
                .toList();
    }

    /** The settings of the installed script that are not empty. */
    private Map<Setting, String> installed() throws IOException {
        String text = HostsDirectory.read(script).orElse("");
        Map<Setting, String> settings = new EnumMap<>(Setting.class);
        for (Setting setting : Setting.values()) {
            Matcher value = setting.in(text);
            if (value.find() && !value.group().isEmpty()) {
                settings.put(setting, value.group());
            }
        }
        return settings;
    }

    private void writeScript(Map<Setting, String> settings) throws IOException {
        try (InputStream template = Objects.requireNonNull(PyxisSetup.class.getResourceAsStream("importer.sh"))) {
            String text = new String(template.readAllBytes(), StandardCharsets.UTF_8);
            for (Map.Entry<Setting, String> setting : settings.entrySet()) {
                text = setting.getKey().in(text).replaceFirst(Matcher.quoteReplacement(setting.getValue()));
            }
            changes.writeProgram(script, text);
        }
    }
}
