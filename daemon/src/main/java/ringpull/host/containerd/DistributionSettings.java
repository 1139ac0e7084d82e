package ringpull.host.containerd;

import ringpull.host.containerd.Distribution.Wish;

/** The lines that point the containerd of each distribution at the mirror, with the place for them. */
final class DistributionSettings {
    private DistributionSettings() {}

    static String rancher(String name, String restart, Wish wish) {
        return """
            in /etc/rancher/%s/registries.yaml write:

            mirrors:
              "%s":
                endpoint:
                  - "%s"

            then:
            %s\
            """.formatted(name, wish.registry().orElse("*"), wish.mirror(), restart);
    }

    static String k0s(Wish wish) {
        return """
            in /etc/k0s/containerd.d/ringpull.toml write:

            version = %s

            %s
              config_path = "%s"

            then:
            k0s stop && k0s start\
            """.formatted(wish.old() ? 2 : 3, table(wish), wish.hosts());
    }

    static String eks(Wish wish) {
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
            """.formatted(table(wish), wish.hosts(), ContainerdConfig.RESTART);
    }

    static String talos(Wish wish) {
        return """
            write a file ringpull.yaml (Talos 1.12 or later):

            apiVersion: v1alpha1
            kind: RegistryMirrorConfig
            name: "%s"
            endpoints:
              - url: %s

            then:
            talosctl --nodes NODE patch machineconfig --patch @ringpull.yaml\
            """.formatted(wish.registry().orElse("*"), wish.mirror());
    }

    static String bottlerocket(Wish wish) {
        return """
            in the user data of the nodes write%s:

            [[settings.container-registry.mirrors]]
            registry = "%s"
            endpoint = ["%s"]\
            """.formatted(
                        wish.registry().isPresent() ? "" : " (Bottlerocket 1.56 or later)",
                        wish.registry().orElse("*"),
                        wish.mirror());
    }

    /** It knows no setting for all registries. */
    static String gke(Wish wish) {
        return """
            write a file ringpull.yaml, with an entry for each registry:

            registryHosts:
              - server: %s
                hosts:
                  - host: %s
                    capabilities: [HOST_CAPABILITY_PULL, HOST_CAPABILITY_RESOLVE]

            then, which replaces the nodes:
            gcloud container node-pools update POOL --cluster CLUSTER --containerd-config-from-file ringpull.yaml\
            """.formatted(wish.registry().orElse("docker.io"), wish.mirror());
    }

    private static String table(Wish wish) {
        return ContainerdConfig.header(ContainerdConfig.CRI.get(wish.old() ? 1 : 2));
    }
}
