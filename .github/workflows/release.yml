# For a tag such as v0.7.0: pushes the image, and drafts a release with all files. See docs/contributing/releasing.md.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  test:
    uses: ./.github/workflows/test.yml

  # GitHub's own runners cannot run the stages e2e, guest, cluster and packages. See "Build a release" for what this one needs.
  gate:
    runs-on: [self-hosted, linux, x64]
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: "25"}
      - uses: actions/setup-go@v7
        with: {go-version: stable, cache: false}
      - uses: mamba-org/setup-micromamba@v3
        with: {init-shell: none}
      - run: .ci/run

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The image takes its C library from this system. Recording the AOT caches needs namespaces and mounts.
    container:
      image: debian:12
      options: --privileged
    steps:
      - name: Install the tools
        run: |
          apt-get update
          apt-get install -y git ca-certificates maven build-essential iproute2 mmdebstrap rpm skopeo jq \
            gcc-{aarch64,riscv64}-linux-gnu libc6-dev-{arm64,riscv64}-cross libibverbs-dev librdmacm-dev ibverbs-providers libisal2
          git config --system safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with: {fetch-depth: 0, persist-credentials: false}
      - name: Check that the tag is the version in pom.xml
        run: test "$GITHUB_REF_NAME" = "v$(packaging/version release)"
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: "25"}
      - uses: actions/setup-go@v7
        with: {go-version: stable, cache: false}
      - uses: mamba-org/setup-micromamba@v3
        with: {init-shell: none}
      - run: ./ringpull package --release
      - run: packaging/test-release daemon/target/release
      - uses: actions/upload-artifact@v7
        with: {name: release, path: daemon/target/release, compression-level: 0, if-no-files-found: error}

  # Only this job can write and sign, and it runs none of the build's dependencies.
  publish:
    needs: [test, gate, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
      id-token: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/download-artifact@v8
        with: {name: release, path: release}
      - uses: sigstore/cosign-installer@v4.1.2
      - name: Push, sign and draft the release
        run: |
          version=${GITHUB_REF_NAME#v} image=ghcr.io/${GITHUB_REPOSITORY,,}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          skopeo copy --all --digestfile digest "oci-archive:release/ringpull-$version.oci.tar" "docker://$image:$version"
          cosign sign --yes --recursive "$image@$(< digest)"
          cosign sign-blob --yes --bundle release/SHA256SUMS.sigstore.json release/SHA256SUMS
          signer="--certificate-identity $GITHUB_SERVER_URL/$GITHUB_WORKFLOW_REF --certificate-oidc-issuer https://token.actions.githubusercontent.com"
          gh release create "$GITHUB_REF_NAME" release/* --repo "$GITHUB_REPOSITORY" --draft --verify-tag --title "Ringpull $version" --notes-file - << END
          See the [release notes]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md). To verify the files and the image with cosign 3, and install the chart:

              cosign verify-blob --bundle SHA256SUMS.sigstore.json $signer SHA256SUMS
              sha256sum --check --ignore-missing SHA256SUMS
              cosign verify $signer $image:$version
              helm install ringpull ./ringpull-$version.tgz --namespace kube-system --set image.repository=$image --set containerd.unpack=true --set containerd.shareImages=true
          END
