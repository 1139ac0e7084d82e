# Describes both the .deb and the .rpm. packaging/build sets the variables and creates the files.
name: ringpull
arch: ${ARCH}
platform: linux
version: ${VERSION}
version_schema: none
release: "1"
section: admin
priority: optional
maintainer: Ringpull <ringpull@localhost>
license: Apache-2.0
description: |
  Nodes share container images and models
  A daemon that containerd uses as a registry mirror on localhost. It reads
  blobs from other nodes, and asks the registry only for what no node has.
contents:
  - src: ${ROOT}/usr
    dst: /usr
    type: tree
scripts:
  preinstall: packaging/preinstall
  preremove: packaging/preremove
  postremove: packaging/postremove
overrides:
  deb:
    depends: ["libc6 (>= 2.28)", libstdc++6, bash, systemd]
    scripts:
      postinstall: packaging/postinstall
  rpm:
    depends: ["glibc >= 2.28", libstdc++, bash, findutils, systemd, shadow-utils]
deb:
  compression: zstd:${LEVEL}
rpm:
  group: System Environment/Daemons
  buildhost: localhost
  compression: zstd:${LEVEL}
  scripts:
    # Runs after the old version's files are removed. While they exist, the launcher would not use the AOT caches.
    posttrans: packaging/postinstall
