package ringpull.e2e;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import ringpull.host.setup.PodmanSetup;
import ringpull.host.setup.SetupFailed;

/** How skopeo, podman and CRI-O are pointed at a mirror: as {@code ringpull setup podman} does it. */
final class RegistriesConf {
    private RegistriesConf() {}

    /**
     * Writes the file. The registry is elsewhere than its name says, and speaks plain HTTP.
     *
     * @param origin where the registry really is
     */
    static Path write(Path directory, String registry, URI mirror, URI origin) throws IOException {
        Path folder = Files.createTempDirectory(directory, "registries");
        try {
            Path file = new PodmanSetup(folder, List.of(registry), mirror, false)
                    .apply()
                    .written()
                    .getFirst();
            String name = "location = \"" + registry + "\"";
            String real = "location = \"" + origin.getAuthority() + "\"\ninsecure = true";
            return Files.writeString(file, Files.readString(file).replace(name, real));
        } catch (SetupFailed e) {
            throw new IOException(e);
        }
    }

    /** The same without a mirror. */
    static Path write(Path directory, String registry, URI origin) throws IOException {
        return Files.writeString(
                Files.createTempFile(directory, "registries", ".conf"), """
                    [[registry]]
                    prefix = "%s"
                    location = "%s"
                    insecure = true
                    """.formatted(registry, origin.getAuthority()));
    }
}
