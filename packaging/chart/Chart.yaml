apiVersion: v2
name: ringpull
description: Peer-to-peer cache for container images and models
type: application
version: 0.10.0
appVersion: "0.10.0"
kubeVersion: ">=1.25.0-0"
keywords: [registry, mirror, containerd, peer-to-peer]
