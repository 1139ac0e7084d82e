# shellcheck shell=bash
# The unpacker's part of the chart.

has '' '!unpacker'
has containerd.unpack=true 'name: unpacker' '!--min-free' 'mountPath: /run/ringpull-unpacker, readOnly: true' '!privileged: true' '!--sync' \
  'mountPath: /var/lib/containerd/io.containerd.snapshotter.v1.overlayfs}' 'path: /etc/containerd,' MKNOD
has containerd.unpack=true,containerd.unpackMinFree=10 '--min-free=10'
has containerd.unpack=true,containerd.shareImages=true,distribution=k3s '- --sync' \
  'mountPath: /var/lib/rancher/k3s/agent/containerd/io.containerd.snapshotter.v1.overlayfs}'
has 'containerd.unpack=true,config.prefetch.images={registry.example/app:1},config.prefetch.unpack=true' 'unpack = true'

# kubelet starts no Pod whose hostPath of the type Directory is missing, as containerd's are on a node with another runtime.
has containerd.unpack=true,containerd.shareImages=true,csi.enabled=true 'path: /run/containerd,' '!type: Directory}' '!type: Socket'
