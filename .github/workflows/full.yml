# Runs every night, and release.yml runs it before it publishes.
name: Full tier

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  shard:
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    uses: ./.github/workflows/test.yml
    with:
      arguments: --full --shard=${{ matrix.shard }}/4

  every-kill-point:
    uses: ./.github/workflows/test.yml
    with:
      arguments: --full integration test/chaos
      chaos: full
