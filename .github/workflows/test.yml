# The checks that need neither root nor a virtual machine. See docs/contributing/testing.md.
name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  java:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        command: [test, test --slow, test --simulations, test --lint, demo]
    steps:
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: "25", cache: maven}
      - run: ./ringpull ${{ matrix.command }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ strategy.job-index }}
          path: daemon/target/test-logs
          if-no-files-found: ignore

  scripts:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: mamba-org/setup-micromamba@v3
        with: {init-shell: none}
      - run: .ci/shellcheck
      - run: sudo apt-get update && sudo apt-get install -y prometheus
      # The runner has Helm 3, and 3.19.0 drops suffixes such as +k3s1 from --kube-version, which the tests need.
      - run: micromamba create --yes --quiet --prefix "$RUNNER_TEMP/helm" --channel conda-forge kubernetes-helm=4
      - run: PATH=$RUNNER_TEMP/helm/bin:$PATH packaging/test-chart
