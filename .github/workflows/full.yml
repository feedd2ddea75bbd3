# Runs every case, every night. A release runs only the gate and the rehearsal.
name: Full tier

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  shard:
    strategy:
      fail-fast: false
      matrix:
        # test/runner/shards.test.ts checks that each fits the time limit.
        shard: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]
    uses: ./.github/workflows/test.yml
    with:
      arguments: --full --shard=${{ matrix.shard }}/11

  every-kill-point:
    uses: ./.github/workflows/test.yml
    with:
      arguments: --full integration test/chaos
      chaos: full
      # Nearly all of the additional kill points are in one file, so shards would not help.
      timeout-minutes: 360

  rehearsal-counters:
    uses: ./.github/workflows/test.yml
    with:
      arguments: rehearsal --check-counters --output out/rehearsal

  rehearsal:
    # A rehearsal without harm proves nothing if a counter is broken. Its artifact replaces that of the check.
    needs: rehearsal-counters
    uses: ./.github/workflows/test.yml
    with:
      arguments: rehearsal --output out/rehearsal
