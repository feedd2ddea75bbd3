# Every field of the kind, and pod fields that Kubernetes does not define.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: lobby
  annotations:
    tkex.bkbcs.tencent.com/gamedeployment-index-on: "true"
    tkex.bkbcs.tencent.com/gamedeployment-index-range: '{"podStartIndex": 0, "podEndIndex": 40}'
spec:
  replicas: 20
  minReadySeconds: 5
  revisionHistoryLimit: 4
  backupOnStop: offsite
  progressDeadlineSeconds: 900
  disableReadinessGate: false
  selector:
    matchLabels:
      app: lobby
    matchExpressions:
      - { key: tier, operator: In, values: [gold, silver] }
      - { key: app, operator: Exists }
  scaleStrategy:
    createBatch: 50%
    podsToDelete: [lobby-x7k2p]
  updateStrategy:
    type: InplaceUpdate
    partition: 10%
    maxUnavailable: 25%
    maxSurge: 1
    paused: false
    oldVersionsReadWorlds: true
    inPlaceUpdateStrategy:
      gracePeriodSeconds: 30
      policy: OrderedReady
      fallback: Recreate
    canary:
      backgroundHook:
        templateName: errors
        args: [{ name: limit, value: "2" }]
        activeDeadlineSeconds: 7200
        ttlSecondsAfterFinished: 600
        fromStep: 1
        onFailure: abort
      progressDeadlineAbort: true
      rollbackWindow: { revisions: 3 }
      skipStepsOnRestart: true
      steps:
        - canaryReplicas: 5%
        - partition: 90%
        - pause: {}
        - pause: { duration: 60 }
        - hook: &hook
            templateName: drained
            args:
              - { name: map, value: desert }
            activeDeadlineSeconds: 600
            ttlSecondsAfterFinished: 3600
          onFailure: abort
        - partition: 4
          pause: {}
  preDeleteUpdateStrategy:
    hook: *hook
    causes: [ScaleIn, Update]
    retry: false
  preInplaceUpdateStrategy:
    hook: *hook
    retry: true
  postInplaceUpdateStrategy:
    hook: *hook
    retry: false
  template:
    metadata:
      labels: { app: lobby, tier: gold }
      annotations: { example.com/motd: welcome }
      finalizers: [example.com/later]
    spec:
      terminationGracePeriodSeconds: 120
      fieldOfTheFuture: { deep: [1, two, { three: 3 }] }
      containers:
        - name: game
          image: registry.example/lobby:1
          ports: [{ containerPort: 7777, protocol: UDP }]
          resources:
            requests: { cpu: 250m, memory: 1Gi }
          containerFieldOfTheFuture: { enabled: true }
      initContainers:
        - name: maps
          image: registry.example/maps:1
          restartPolicy: Always
    templateFieldOfTheFuture: kept
status:
  hookCommands:
    retriedAtMs: 1
    skippedAtMs: 2
    abortedAtMs: 3
    pods: { lobby-x7k2p: { retriedAtMs: 4, skippedAtMs: 5, abortedAtMs: 6 } }
  waiting:
    - reason: PodsNotReady
      conditions: [Ready]
      summary: A pod is not available
      verbs: [abort]
      since: "2026-03-03T04:00:00Z"
      warning: The pause could not be written
      pod: pod-0
      waitsForPlayers: true
      forceCommands: [holdfast restart --pod pod-0 -n default --force]
      abortedReplicas: 1
  commands: { verbs: [pause, abort], revision: r2, step: 1, stage: test }
  config:
    specHash: b7x9k2m
    contents:
      - { configMap: rules, reload: true, hash: 0123456789abcdef, bytes: 12, isRolledBack: true, endedRollback: 2 }
    implicit:
      - { configMap: maps, reload: true, hash: 0123456789abcdef, bytes: 12, isRolledBack: true, endedRollback: 2 }
    problem: A ConfigMap does not exist
    isChanging: true
  prewarm: { phase: Pulling, desired: 3, succeeded: 1, failed: 0 }
  observedGeneration: 3
  replicas: 20
  readyReplicas: 18
  availableReplicas: 17
  updatedReplicas: 4
  updatedReadyReplicas: 3
  waitingReplicas: 1
  updatingReplicas: 1
  unavailableReplicas: 3
  moving: true
  createdInFull: true
  images: ["game:1", "game:2"]
  updateStrategy: { type: InplaceUpdate, partition: 16, maxUnavailable: 5, maxSurge: 1 }
  currentRevision: lobby-5d9755c8cc
  previousRevisions: [lobby-6b8f7d4c9]
  updateRevision: lobby-65bb57b6b5
  isRevert: true
  collisionCount: 0
  labelSelector: app=lobby
  conditions:
    - type: Ready
      status: "False"
      reason: PausedByCanaryPauseStep
      message: Step 1 is paused.
      lastTransitionTime: "2026-01-02T03:04:05Z"
      observedGeneration: 3
  newerWorlds: [{ revision: r2, ordinals: "0", unstarted: true }]
  pauseConditions:
    - { reason: PausedByCanaryPauseStep, startTime: "2026-01-02T03:04:05Z" }
  currentStepIndex: 1
  currentStepHash: 5d9755c8cc
  canary:
    revision: lobby-5d9755c8cc
    pauseStartTime: "2026-01-02T03:04:05Z"
    backgroundHookRun: background-lobby-65bb57b6b5-errors
    currentStepHookRun: canary-lobby-65bb57b6b5-3-drained
    followsUnapproved: true
    stepEvents:
      - { step: 1, event: skip, time: "2026-01-02T03:04:05Z", by: ana, commandUid: 7f3a, afterFailure: true }
  release: { name: shards, gate: Waiting, waitsForPlayers: true, withdrawn: true, deletionTime: "2026-01-02T03:04:05Z" }
  sequences: { rollout: 1767225600000, command: 1767225500000 }
  consumedResume: [lobby-65bb57b6b5/0]
  preDeleteHookCondition:
    - { podName: lobby-x7k2p, startTime: "2026-01-02T03:04:05Z", phase: Running, waitsForPlayers: true }
  preInplaceHookCondition:
    - { podName: lobby-abcde, startTime: "2026-01-02T03:04:05Z", phase: Failed, waitsForPlayers: true }
  postInplaceHookCondition:
    - { podName: lobby-fghij, startTime: "2026-01-02T03:04:05Z", phase: Pending, waitsForPlayers: true }
---
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: match
spec:
  replicas: 2
  fleet: { maxPods: 10, claimSeconds: 600, lists: { party: {} }, freeSeats: { min: 4, list: party } }
  config:
    - configMap: rules
      reload: true
      settleSeconds: 10
      rollback: { to: 0123456789abcdef, from: fedcba9876543210, generation: 3, podSpec: b7x9k2m }
  players: { protocol: HTTP, port: query, path: /status, jsonPath: "{.online}", containers: [game] }
  hostPorts:
    - { name: players, from: 7000, to: 7999, passthrough: true, with: [query] }
  preDeleteUpdateStrategy:
    hook: { templateName: empty }
  selector:
    matchLabels: { app: match }
  template:
    metadata:
      labels: { app: match }
    spec:
      containers:
        - name: game
          image: example/arena:1
          ports:
            - { name: players, containerPort: 7000 }
            - { name: query, containerPort: 7001 }
status:
  observedGeneration: 1
  fleet:
    free: 2
    claimed: 1
    replicas: 2
    reserved: 1
    halted: true
    canaryShare: 10%
    since: "2026-01-01T00:00:00Z"
    revisions:
      - { name: match-abc, free: 2, claimed: 1 }
---
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: rooms
spec:
  replicas: 2
  fleet:
    maxPods: 10
    claimsPerPod: 4
    freeSeats: { min: 16, counter: rooms }
    agonesSdk: true
    agonesHealth: { disabled: false, periodSeconds: 5, failureThreshold: 3, initialDelaySeconds: 10 }
    counters: { rooms: { count: 1, capacity: 9007199254740991 } }
    lists: { players: { capacity: 2, values: [ann, bob] } }
  selector:
    matchLabels: { app: rooms }
  template:
    metadata:
      labels: { app: rooms }
    spec:
      restartPolicy: Never
      containers:
        - { name: game, image: "game:1" }
