package ringpull.cli.join;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import ringpull.cli.setup.Service;
import ringpull.cli.setup.SetupContainerdCommand;
import ringpull.cli.setup.UnpackOption;
import ringpull.core.config.Config;
import ringpull.core.files.WholeFile;
import ringpull.host.setup.Setup;
import ringpull.host.setup.SetupFailed;
import ringpull.host.setup.SetupFinding;

/**
 * The unpacker and the root helper, which {@code join --unpack} enables. The daemon uses each as soon as its socket exists, so it needs
 * no setting and no restart.
 *
 * @param directory has a marker file for each service that {@code join} has enabled, and that {@code leave} may therefore disable
 */
record RootServices(Config config, Path directory, PrintWriter out) {
    private static final String MARK =
            "\"ringpull join --unpack\" has enabled this service; \"ringpull leave\" disables it.\n";
    private static final String NOTHING = "nothing is unpacked on this node, because ";

    static RootServices of(NodeFiles files, PrintWriter out) {
        return new RootServices(files.config(), files.file().resolveSibling(""), out);
    }

    /**
     * Enables the services, unless they would have nothing to do on this node. That is no failure, because all nodes run the same command.
     *
     * @return false if the operator must take action
     */
    boolean enable(LocalContainerd containerd) throws IOException, SetupFailed {
        Setup.Locations locations = containerd.locations();
        // An unpacker that runs already may have been given another containerd, so only its own answer counts.
        if (!Files.exists(config.unpack().socket())) {
            if (containerd.isOnlyForDocker()) {
                out.println(NOTHING + "Docker unpacks its images itself");
                return true;
            }
            if (!Files.exists(locations.socket())) {
                out.println(NOTHING + "containerd does not run at " + locations.socket()
                        + "; if you start it later, run this command again");
                return true;
            }
        }
        if (!Service.UNPACKER.isKnown()) {
            return report(List.of(UnpackOption.NO_UNIT));
        }
        enable(Service.UNPACKER);
        share(locations);
        return report(UnpackOption.probe(config.unpack().socket()));
    }

    private void share(Setup.Locations containerd) throws IOException {
        if (config.containerd().share() == Config.Sharing.OFF) {
            out.println("containerd's images are not shared, because [containerd] share is \"off\"");
            return;
        }
        enable(Service.HELPER);
        if (!containerd.equals(Setup.Locations.STANDARD)) {
            out.println("to share this containerd's images, the helper needs --containerd " + containerd.socket()
                    + " --containerd-root " + containerd.root()
                    + "; if it lacks them, add them with: systemctl edit ringpull-helper");
        }
    }

    /** The marker is written first, so that an interrupted run does not leave a service that seems to be the operator's. */
    private void enable(Service service) throws IOException {
        boolean isNew = !service.isEnabled();
        if (isNew) {
            WholeFile.write(marker(service), MARK, _ -> {});
        }
        service.enable(true);
        out.println((isNew ? "enabled: " : "already enabled: ") + service.name() + ", which runs as root");
    }

    /** Disables the services that {@code join} has enabled. Snapshots stay with their images. */
    void disable() throws IOException {
        for (Service service : List.of(Service.UNPACKER, Service.HELPER)) {
            if (Files.exists(marker(service))) {
                if (service.isKnown()) {
                    service.enable(false);
                    out.println("disabled: " + service.name());
                }
                WholeFile.delete(marker(service));
            }
        }
    }

    /** Prints how to share containerd's images, unless the helper runs or sharing is off. */
    void suggestHelper() {
        if (config.containerd().share() != Config.Sharing.OFF
                && !Files.exists(config.helper().socket())) {
            out.println("to also share the images that containerd already has, start the root helper: systemctl"
                    + " enable --now ringpull-helper");
        }
    }

    private Path marker(Service service) {
        return directory.resolve(service.name() + ".joined");
    }

    private boolean report(List<SetupFinding> findings) {
        SetupContainerdCommand.findings("action needed", findings, out);
        return findings.isEmpty();
    }
}
