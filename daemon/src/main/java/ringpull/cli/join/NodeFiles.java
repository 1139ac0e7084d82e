package ringpull.cli.join;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipalNotFoundException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import ringpull.core.config.Config;
import ringpull.core.config.ConfigException;
import ringpull.core.config.ConfigFile;
import ringpull.core.files.PrivateFile;
import ringpull.core.files.WholeFile;
import ringpull.core.pki.RingSecret;
import ringpull.host.os.HostAddress;
import ringpull.host.os.NetworkAdapter;

/**
 * The files that make a node a member: the daemon's configuration with {@code [ring] seeds} and {@code [peer] secret_file},
 * and the ring's secret.
 */
public final class NodeFiles {
    /** First line of a secret file that {@code join} wrote, and that {@code leave} may therefore delete. */
    private static final String MARK = "# Written by \"ringpull join\"; \"ringpull leave\" deletes this file.\n";

    private static final String ALONE = ". A single node needs no address: comment out that line";
    private static final String COPY = ".old";
    private static final String RING = "ring";
    private static final String SEEDS = "seeds";
    private static final String PEER = "peer";
    private static final String SECRET_FILE = "secret_file";
    private static final String ADDRESS = "address";
    private static final String RDMA = "rdma";
    private static final String DATA = "data";

    /** Ends the line of a key that {@code join} added, and that {@code leave} may therefore remove. */
    private static final String ADDED = " # added by ringpull join";

    /** The group that the distribution packages create. */
    private static final String GROUP = "ringpull";

    private final Path file;
    private final TomlText toml;
    private final Config config;

    private NodeFiles(Path file, TomlText toml, Config config) {
        this.file = file;
        this.toml = toml;
        this.config = config;
    }

    /**
     * Reads the daemon's configuration.
     *
     * @param file the configuration file or a symlink to it; a missing file is treated as empty
     * @throws ConfigException if the configuration is invalid
     */
    public static NodeFiles read(Path file) throws IOException {
        Path directory = file.toAbsolutePath().resolveSibling("");
        if (!Files.isWritable(directory)) {
            throw new IOException(directory
                    + (Files.exists(directory)
                            ? " cannot be written: run this command as root"
                            : " does not exist: install the package first, or name the configuration with"
                                    + " --config"));
        }
        if (Files.notExists(file)) {
            return new NodeFiles(file.toAbsolutePath(), new TomlText(""), ConfigFile.defaults());
        }
        Path real = file.toRealPath();
        Config config = ConfigFile.load(real);
        return new NodeFiles(real, new TomlText(new String(Files.readAllBytes(real), StandardCharsets.UTF_8)), config);
    }

    /** Returns the configuration as it was read, before any changes. */
    public Config config() {
        return config;
    }

    public Path file() {
        return file;
    }

    /**
     * The changes to be written.
     *
     * @param config the resulting configuration
     * @param secret the new content of the secret file; empty if unchanged
     * @param toml the new content of the configuration file; empty if unchanged
     */
    public record Plan(Config config, Optional<String> secret, Optional<String> toml) {
        public boolean changesNothing() {
            return secret.isEmpty() && toml.isEmpty();
        }
    }

    /**
     * Plans the changes that make this node a member.
     *
     * @param address the value for {@code [peer] address}; if empty, that key stays as it is
     * @param rdma the values for {@code [peer] rdma}; if empty, that key and {@code data} stay as they are
     * @throws ManualEditRequired if the file must be edited by hand
     * @throws IOException if the daemon would not start with the resulting configuration, or on an I/O error
     */
    public Plan joining(List<String> seeds, Optional<String> address, List<String> rdma, List<RingSecret> secrets)
            throws IOException, ManualEditRequired {
        Path secretFile = secretFile();
        Optional<TomlText> changed = set(toml, RING, SEEDS, TomlText.list(seeds))
                .flatMap(text -> set(text, PEER, SECRET_FILE, TomlText.quoted(secretFile.toString())));
        if (address.isPresent()) {
            String value =
                    TomlText.quoted(address.get()) + (toml.value(PEER, ADDRESS).isEmpty() ? ADDED : "");
            changed = changed.flatMap(text -> set(text, PEER, ADDRESS, value));
        }
        if (!rdma.isEmpty()) {
            requireAdapter(rdma);
            changed = changed.flatMap(text -> setUntilLeaving(text, DATA, TomlText.quoted("plain")))
                    .flatMap(text -> setUntilLeaving(text, RDMA, TomlText.list(rdma)));
        }
        if (changed.isEmpty()) {
            List<String> lines = new ArrayList<>(List.of(
                    "[ring]",
                    "seeds = " + TomlText.list(seeds),
                    "",
                    "[peer]",
                    "secret_file = " + TomlText.quoted(secretFile.toString())));
            address.ifPresent(text -> lines.add("address = " + TomlText.quoted(text)));
            if (!rdma.isEmpty()) {
                lines.addAll(List.of("data = \"plain\"", "rdma = " + TomlText.list(rdma)));
            }
            throw new ManualEditRequired(file, lines);
        }
        String wanted = text(secrets);
        boolean same =
                Files.exists(secretFile) && text(RingSecret.read(secretFile)).equals(wanted);
        return new Plan(
                check(changed.get(), ""),
                same ? Optional.empty() : Optional.of(MARK + wanted),
                changed.map(TomlText::text).filter(text -> !text.equals(toml.text())));
    }

    /**
     * Plans the changes that remove this node from its ring.
     *
     * @throws ManualEditRequired if the file must be edited by hand
     * @throws IOException if the daemon would not start with the resulting configuration, or on an I/O error
     */
    public Plan leaving() throws IOException, ManualEditRequired {
        Optional<TomlText> changed = toml.without(RING, SEEDS).flatMap(text -> text.without(PEER, SECRET_FILE));
        for (String key : List.of(ADDRESS, RDMA, DATA)) {
            if (toml.text().lines().anyMatch(line -> line.strip().startsWith(key) && line.endsWith(ADDED))) {
                changed = changed.flatMap(text -> text.without(PEER, key));
            }
        }
        if (changed.isEmpty()) {
            throw new ManualEditRequired(file, List.of("[ring]", "seeds = []", "", "[peer]", "secret_file = \"\""));
        }
        return new Plan(
                check(changed.get(), ALONE),
                Optional.empty(),
                changed.map(TomlText::text).filter(text -> !text.equals(toml.text())));
    }

    /** Returns the configured secret file or, by default, {@code secret} next to the configuration file. */
    public Path secretFile() {
        return toml.text(PEER, SECRET_FILE)
                .filter(name -> !name.isEmpty())
                .map(Path::of)
                .orElse(file.resolveSibling("secret"));
    }

    /**
     * Writes the planned changes. The secret is written first, because the configuration refers to it.
     *
     * @return one line of output per file written
     */
    public List<String> write(Plan plan) throws IOException {
        List<String> done = new ArrayList<>();
        Path secretFile = secretFile();
        if (plan.secret.isPresent()) {
            boolean theirs = Files.exists(secretFile) && !isOurs(secretFile);
            done.add("written: " + secretFile + (theirs ? keep(secretFile) : ""));
            if (theirs) {
                PrivateFile.restrict(copyOf(secretFile));
            }
            WholeFile.write(secretFile, plan.secret.get(), next -> {
                if (Files.exists(secretFile)) {
                    Files.setOwner(next, Files.getOwner(secretFile));
                }
                PrivateFile.restrict(next);
            });
        }
        if (plan.toml.isPresent()) {
            done.add("written: " + file + (Files.exists(file) ? keep(file) : ""));
            WholeFile.write(file, plan.toml.get(), this::allow);
        }
        return done;
    }

    /** Deletes the secret file if {@link #write} created it. Returns the output lines that describe the result. */
    public List<String> deleteSecret() throws IOException {
        Path secretFile = secretFile();
        if (Files.notExists(secretFile)) {
            return List.of();
        }
        if (!isOurs(secretFile)) {
            return List.of(
                    "kept: " + secretFile + ", since \"ringpull join\" did not write it, or it has changed since");
        }
        WholeFile.delete(secretFile);
        return List.of("deleted: " + secretFile);
    }

    private static Optional<TomlText> set(TomlText text, String table, String key, String value) {
        return text.value(table, key).equals(TomlText.valueOf(value))
                ? Optional.of(text)
                : text.with(table, key, value);
    }

    private static Optional<TomlText> setUntilLeaving(TomlText text, String key, String value) {
        return text.value(PEER, key).equals(TomlText.valueOf(value))
                ? Optional.of(text)
                : text.without(PEER, key).flatMap(rest -> rest.with(PEER, key, value + ADDED));
    }

    /** A misspelt network must not turn encryption off for nothing. */
    private static void requireAdapter(List<String> rdma) throws IOException {
        List<NetworkAdapter> all = NetworkAdapter.all();
        if (rdma.stream().allMatch(text -> NetworkAdapter.select(text, all).isEmpty())) {
            throw new IOException("nothing was changed, since no address of this host matches --rdma "
                    + String.join(",", rdma) + ": ringpull doctor lists the adapters");
        }
    }

    private static String text(List<RingSecret> secrets) {
        return secrets.stream().map(secret -> secret.text() + "\n").collect(Collectors.joining());
    }

    private static boolean isOurs(Path secretFile) throws IOException {
        return Files.readString(secretFile, StandardCharsets.ISO_8859_1).startsWith(MARK);
    }

    /** Lets the daemon's group read the next version of the configuration. An existing file keeps its owner, group and permissions. */
    private void allow(Path next) throws IOException {
        PosixFileAttributeView view = Files.getFileAttributeView(next, PosixFileAttributeView.class);
        if (Files.exists(file)) {
            PosixFileAttributes old = Files.readAttributes(file, PosixFileAttributes.class);
            view.setOwner(old.owner());
            view.setGroup(old.group());
            view.setPermissions(old.permissions());
            return;
        }
        try {
            view.setGroup(next.getFileSystem().getUserPrincipalLookupService().lookupPrincipalByGroupName(GROUP));
        } catch (UserPrincipalNotFoundException e) {
            // The package is not installed.
        }
        view.setPermissions(PosixFilePermissions.fromString("rw-r-----"));
    }

    private static Path copyOf(Path file) {
        return file.resolveSibling(file.getFileName() + COPY);
    }

    private static String keep(Path file) throws IOException {
        Path copy = copyOf(file);
        WholeFile.copy(file, copy, StandardCopyOption.REPLACE_EXISTING, StandardCopyOption.COPY_ATTRIBUTES);
        return "; the previous version is in " + copy;
    }

    /**
     * Validates the text and returns the configuration that the daemon would load from it.
     *
     * @param unusableAddress text to append to the error message if the node's own address is unusable
     */
    private Config check(TomlText text, String unusableAddress) throws IOException {
        try {
            Config changed = ConfigFile.draft(file, text.text());
            var _ = HostAddress.choose(changed.peer(), changed.ring());
            return changed;
        } catch (ConfigException e) {
            throw refused(String.join("; ", e.problems()), e);
        } catch (HostAddress.Unusable e) {
            throw refused(e.getMessage() + unusableAddress, e);
        }
    }

    private static IOException refused(String why, IOException cause) {
        return new IOException("nothing was changed, since the daemon would not start: " + why, cause);
    }
}
