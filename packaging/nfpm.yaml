# Describes both the .deb and the .rpm. packaging/build sets the variables and creates the files. A line that ends with an
# architecture applies only to that one.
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
    depends:
      - libc6 (>= ${GLIBC})
      - libstdc++6
      - zlib1g
      - bash
      - systemd
      - libatomic1 # riscv64
      - libisal2
    scripts:
      postinstall: packaging/postinstall
  rpm:
    depends:
      - glibc >= ${GLIBC}
      - libstdc++
      - zlib
      - bash
      - findutils
      - systemd
      - shadow-utils
      - libatomic # riscv64
    recommends:
      - libisal.so.2()(64bit)
deb:
  compression: zstd:${LEVEL}
rpm:
  group: System Environment/Daemons
  buildhost: localhost
  compression: zstd:${LEVEL}
  scripts:
    # Runs after the old version's files are removed. While they exist, the launcher would not use the AOT caches.
    posttrans: packaging/postinstall
