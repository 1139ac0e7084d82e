# shellcheck shell=bash
# Nodes that run CRI-O.

has '' '!crio' '!/etc/containers'
has 'crio.registries={docker.io,quay.io}' '- --crio-registry=docker.io' '- --crio-registry=quay.io' '!--hosts-dir' '!/etc/containerd' \
  'mountPath: /etc/containers, readOnly: true}' 'mountPath: /etc/crio, readOnly: true}' 'mountPath: /etc/containers/registries.conf.d}' \
  'mountPath: /etc/containers/registries.d}' 'certs_dirs = ["/etc/containers/certs.d"]' '!privileged' '!hostPID' '!/run/crio'
has 'crio.registries={quay.io},containerd.bypass=true' 'address = "127.0.0.2"' RINGPULL_BYPASS '!--crio-registry' '!registries.conf.d' \
  'mountPath: /etc/containers, readOnly: true}'
