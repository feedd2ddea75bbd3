# Every field of the kind, and claim fields that Kubernetes does not define.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameStatefulSet
metadata:
  name: world
spec:
  serviceName: world
  replicas: 3
  podManagementPolicy: Parallel
  revisionHistoryLimit: 4
  backupOnStop: offsite
  progressDeadlineSeconds: 900
  disableReadinessGate: true
  reserveOrders: [1, 4]
  config:
    - configMap: rules
      reload: true
      settleSeconds: 10
      rollback: { to: 0123456789abcdef, from: fedcba9876543210, generation: 3, podSpec: b7x9k2m }
  players: { protocol: HTTP, port: query, path: /status, jsonPath: "{.online}", containers: [game] }
  hostPorts:
    - { name: players, from: 7000, to: 7099, passthrough: true, with: [query] }
  selector:
    matchLabels: { app: world }
    matchExpressions:
      - { key: app, operator: NotIn, values: [lobby] }
  scaleStrategy:
    createBatch: 2
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      partition: 50%
      maxUnavailable: 1
      maxSurge: 150%
    paused: true
    oldVersionsReadWorlds: true
    heldOrdinals: [2]
    inPlaceUpdateStrategy:
      gracePeriodSeconds: 0
      policy: OrderedUpdated
      fallback: Fail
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
        - ordinals: [0]
        - canaryReplicas: 1
        - partition: 2
        - pause: { duration: 0 }
        - hook: &hook
            templateName: drained
            args:
              - { name: map, value: "" }
            activeDeadlineSeconds: 1
            ttlSecondsAfterFinished: 0
          onFailure: pause
  preDeleteUpdateStrategy:
    hook: *hook
    causes: [ScaleIn]
    retry: true
  preInplaceUpdateStrategy:
    hook: *hook
    retry: false
  postInplaceUpdateStrategy:
    hook: *hook
    retry: false
  template:
    metadata:
      labels: { app: world }
      annotations: { example.com/motd: welcome }
    spec:
      containers:
        - name: game
          image: registry.example/world:1
          ports: [{ name: players, containerPort: 7000 }, { name: query, containerPort: 7001 }]
          volumeMounts: [{ name: saves, mountPath: /saves }]
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: saves
        labels: { app: world }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
        claimFieldOfTheFuture: kept
      status:
        phase: Pending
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
  observedGeneration: 1
  replicas: 3
  readyReplicas: 3
  availableReplicas: 3
  currentReplicas: 1
  movedHostPorts:
    - { pod: world-0, name: players, port: 7070, insteadOf: 7000 }
  updatedReplicas: 2
  updatedReadyReplicas: 2
  waitingReplicas: 0
  updatingReplicas: 0
  unavailableReplicas: 0
  moving: false
  createdInFull: true
  images: ["game:1", "game:2"]
  updateStrategy: { type: RollingUpdate, partition: 1, maxUnavailable: 1, maxSurge: 5 }
  heldOrdinals: [{ ordinal: 2, revision: world-5d9755c8cc, blocksScaleIn: true }]
  releasedOrdinals: [{ ordinal: 1, revision: world-5d9755c8cc }]
  heldReplicas: 1
  releasedReplicas: 1
  currentRevision: world-5d9755c8cc
  previousRevisions: [world-6b8f7d4c9]
  updateRevision: world-65bb57b6b5
  isRevert: true
  collisionCount: 1
  labelSelector: app=world
  conditions:
    - type: Available
      status: "True"
      reason: MinimumReplicasAvailable
      message: All pods are available.
      lastTransitionTime: "2026-01-02T03:04:05Z"
      observedGeneration: 1
  newerWorlds: [{ revision: r2, ordinals: "1-2", unstarted: true }]
  pauseConditions:
    - { reason: PausedByStepBasedHook, startTime: "2026-01-02T03:04:05Z" }
  currentStepIndex: 2
  currentStepHash: 65bb57b6b5
  canary:
    revision: world-5d9755c8cc
    pauseStartTime: "2026-01-02T03:04:05Z"
    backgroundHookRun: background-world-65bb57b6b5-errors
    currentStepHookRun: canary-world-65bb57b6b5-step2-drained
    followsUnapproved: true
    stepEvents:
      - { step: 1, event: skip, time: "2026-01-02T03:04:05Z", by: ana, commandUid: 7f3a, afterFailure: true }
  release: { name: shards, gate: Waiting, waitsForPlayers: true, withdrawn: true, deletionTime: "2026-01-02T03:04:05Z" }
  sequences: { rollout: 1767225600000, command: 1767225500000 }
  consumedResume: [world-65bb57b6b5/0, world-65bb57b6b5/1]
  preDeleteHookCondition:
    - { podName: world-0, startTime: "2026-01-02T03:04:05Z", phase: Terminated, waitsForPlayers: true }
  preInplaceHookCondition:
    - { podName: world-2, startTime: "2026-01-02T03:04:05Z", phase: Skipped, waitsForPlayers: true }
  postInplaceHookCondition:
    - { podName: world-3, startTime: "2026-01-02T03:04:05Z", phase: Inconclusive, waitsForPlayers: true }
