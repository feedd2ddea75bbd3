name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    name: Shard ${{ matrix.shard }} of 3
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3]
    # The tests need root, and build the VM images and the test guest from Debian's packages.
    container:
      image: node:24-bookworm
      # Real nodes create namespaces and cgroups. The init process reaps the servers that tests kill.
      options: --privileged --cgroupns=host --init
      # containerd cannot keep its overlay mounts on the container's own overlay file system.
      volumes: [/tmp]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Let root use the runner's checkout
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-go@v7
        with:
          go-version: "1.26"
          # The next cache holds the compiled programs.
          cache: false
      - uses: actions/cache@v6
        with:
          path: ~/.cache/holdfast
          # Each shard builds only what its own tests need.
          key: holdfast-${{ matrix.shard }}-${{ hashFiles('devstack/**', 'vm-agent/**', '**/go.sum') }}
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - name: Test
        env:
          SHARD: ${{ matrix.shard }}
        run: .ci/run --shard="$SHARD/3"
