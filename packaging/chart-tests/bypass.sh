# shellcheck shell=bash
# The switch that takes Ringpull out of containerd's pulls.

has '' '!127.0.0.2' '!RINGPULL_BYPASS' '{name: hosts, mountPath: /etc/containerd/certs.d}'
# The daemon still reads the registries' CAs from containerd's directory.
has containerd.bypass=true,containerd.force=true,containerd.unpack=true,containerd.shareImages=true,csi.enabled=true \
  'address = "127.0.0.2"' 'host: 127.0.0.2' '!--hosts-dir' '!--force' '!unpacker' '!check_runtime' \
  'name: helper' 'name: csi' '{name: hosts, mountPath: /etc/containerd/certs.d, readOnly: true}'
has containerd.bypass=true,distribution=k3s 'certs_dirs = ["/var/lib/rancher/k3s/agent/etc/containerd/certs.d"]' '!--hosts-dir'
for nodes in distribution=gke distribution=bottlerocket containerd.manage=false config.mirror.address=0.0.0.0; do
  has "containerd.bypass=true,$nodes" 'address = "127.0.0.2"' '{name: RINGPULL_BYPASS, value: "true"}'
done
has containerd.bypass=true,verifier.enabled=true,verifier.whenDown=refuse '- --verifier=refuse' 'check_runtime = false' RINGPULL_BYPASS
has containerd.manage=false,containerd.unpack=true '!127.0.0.2' '!--hosts-dir' 'name: unpacker'
