apiVersion: v2
name: ringpull
description: Nodes share container images and models, and ask the registry once
type: application
version: 0.2.0
appVersion: "0.2.0"
kubeVersion: ">=1.25.0-0"
keywords: [registry, mirror, containerd, peer-to-peer]
