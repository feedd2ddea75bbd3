# A small installation for a cluster with one node: two pods. See docs/installing.md#a-single-node.
singleNode: true
replicas: 1
# These requests suit a few servers.
resources:
  requests: { cpu: 50m, memory: 192Mi }
extraEnv:
  # In MiB, for each of two threads. The image's default of 8 suits large rollouts.
  - { name: NODE_OPTIONS, value: --max-semi-space-size=1 }
trialTemporal:
  resources:
    requests: { cpu: 30m, memory: 128Mi }
