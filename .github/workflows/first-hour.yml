# What a new user does first, on the systems that the other workflows do not cover.
name: First hour

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: first-hour-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run:
    shell: bash

jobs:
  # Without micromamba and without a cache, so the servers come from their makers' releases.
  demo:
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-15, macos-15-intel, ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - name: Run the demo with only Node
        # The runners have Go and Python, with which the demo could get past a download that fails.
        run: |
          mkdir "$RUNNER_TEMP/bin"
          for program in go python python3 pip pip3; do ln -s /usr/bin/false "$RUNNER_TEMP/bin/$program"; done
          PATH="$RUNNER_TEMP/bin:$PATH" npm run demo -- --yes

  # The runner has Docker, kind and kubectl.
  kind:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: azure/setup-helm@v5
        with:
          version: v4.2.0
      - run: kind create cluster --wait 5m
      - run: npm run local-cluster -- --yes
      # As in docs/local-cluster.md. test/e2e/local-cluster.full.test.ts runs this step too.
      - name: Run a first canary
        id: canary
        run: |
          holdfast() { npm run -s holdfast -- "$@"; }
          count() { kubectl get pods --selector app=nginx --output 'jsonpath={.items[*].spec.containers[0].image}' | grep -o "$1" | wc -l; }
          holdfast doctor
          kubectl apply -f examples/nginx/gamedeployment.yaml
          kubectl wait gamedeployment/nginx --for=condition=Ready --timeout=5m
          holdfast set image gamedeployment/nginx nginx=nginx:1.29
          kubectl wait gamedeployment/nginx --for=condition=Paused --timeout=5m
          holdfast get gamedeployment/nginx
          test "$(count nginx:1.29)" -eq 2
          holdfast resume gamedeployment/nginx
          kubectl wait gamedeployment/nginx --for=condition=Ready --timeout=5m
          test "$(count nginx:1.29)" -eq 5
      - name: Upgrade after a change
        run: |
          image() { kubectl --namespace holdfast-system get deployment/holdfast --output 'jsonpath={..image}'; }
          before=$(image)
          npm run local-cluster -- --yes
          test "$(image)" = "$before"
          echo >>CHANGELOG.md
          npm run local-cluster -- --yes
          test "$(image)" != "$before"
      - name: Show the cluster
        if: failure()
        run: |
          kubectl get gamedeployments,pods,events --all-namespaces || true
          kubectl --namespace holdfast-system logs --selector app.kubernetes.io/name=holdfast --all-containers --prefix --tail 100
