# Runs .ci/run on pushes and pull requests, and .ci/run --release weekly or when started manually.
name: CI

on:
  push:
  pull_request:
  schedule:
    - cron: '23 3 * * 1'
  workflow_dispatch:

permissions:
  contents: read

# A push cancels the run of the previous push to its branch, but never a release run.
concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'push' || github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    # Twice the usual duration on two cores.
    timeout-minutes: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 180 || 60 }}
    env:
      RELEASE: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
    container:
      # .ci/run installs Debian's packages as root. Debian 12 has Java 17 for Cassandra, and its chromium is not a snap.
      # The Node.js version is the oldest that package.json allows.
      image: node:26.14-bookworm
      # --privileged: tests create namespaces, mounts and cgroups, and are skipped without that right.
      # --init: reaps detached nodes, which would otherwise remain as zombies.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
        with:
          # The upgrade tests build the previous release from the history.
          fetch-depth: 0
          persist-credentials: false

      # The runner's user owns the checkout, so git refuses it for root, and .ci/run would skip the upgrade tests.
      - name: Make the history readable
        run: |
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
          test "$(git rev-parse --is-shallow-repository)" = false

      # Builds Toxiproxy and the etcd benchmark.
      - uses: actions/setup-go@v7
        with:
          go-version-file: bench/etcd-go/go.mod
          cache: false

      - name: Install Java and Maven for Cassandra
        if: env.RELEASE == 'true'
        env:
          DEBIAN_FRONTEND: noninteractive
        run: |
          apt-get update -q
          apt-get install -q -y --no-install-recommends openjdk-17-jdk-headless maven

      - run: .ci/run ${{ env.RELEASE == 'true' && '--release' || '' }}
