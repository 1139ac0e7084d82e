package ringpull.host.setup;

import ringpull.host.setup.Distribution.SettingValues;

/** Instructions for pointing each distribution's containerd at the mirror. */
final class DistributionSettings {
    private DistributionSettings() {}

    static String rancher(String name, String restart, SettingValues values) {
        return """
            in /etc/rancher/%s/registries.yaml write:

            mirrors:
              "%s":
                endpoint:
                  - "%s"

            then:
            %s\
            """.formatted(name, values.registry().orElse("*"), values.mirror(), restart);
    }

    static String k0s(SettingValues values) {
        return """
            in /etc/k0s/containerd.d/ringpull.toml write:

            version = %s

            %s
              config_path = "%s"

            then:
            k0s stop && k0s start\
            """.formatted(values.old() ? 2 : 3, table(values), values.hosts());
    }

    static String eks(SettingValues values) {
        return """
            in the user data of the nodes write:

            apiVersion: node.eks.aws/v1alpha1
            kind: NodeConfig
            spec:
              containerd:
                config: |
                  %s
                    config_path = "%s"

            on a node that runs already, change config_path in /etc/containerd/config.toml, too, then:
            %s\
            """.formatted(table(values), values.hosts(), ContainerdConfig.RESTART);
    }

    static String talos(SettingValues values) {
        return """
            write a file ringpull.yaml (Talos 1.12 or later):

            apiVersion: v1alpha1
            kind: RegistryMirrorConfig
            name: "%s"
            endpoints:
              - url: %s

            then:
            talosctl --nodes NODE patch machineconfig --patch @ringpull.yaml\
            """.formatted(values.registry().orElse("*"), values.mirror());
    }

    static String bottlerocket(SettingValues values) {
        return """
            in the user data of the nodes write%s:

            [[settings.container-registry.mirrors]]
            registry = "%s"
            endpoint = ["%s"]\
            """.formatted(
                        values.registry().isPresent() ? "" : " (Bottlerocket 1.56 or later)",
                        values.registry().orElse("*"),
                        values.mirror());
    }

    /** GKE has no wildcard for all registries. */
    static String gke(SettingValues values) {
        return """
            write a file ringpull.yaml, with an entry for each registry (GKE 1.34.1-gke.2980000 or later):

            registryHosts:
              - server: %s
                hosts:
                  - host: %s
                    capabilities: [HOST_CAPABILITY_PULL, HOST_CAPABILITY_RESOLVE]

            then, which replaces the nodes:
            gcloud container node-pools update POOL --cluster CLUSTER --location LOCATION --containerd-config-from-file ringpull.yaml\
            """.formatted(values.registry().orElse("docker.io"), values.mirror());
    }

    private static String table(SettingValues values) {
        return ContainerdConfig.header(ContainerdConfig.CRI.get(values.old() ? 1 : 2));
    }
}
