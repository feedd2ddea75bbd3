apiVersion: holdfast.dev/v1alpha1
kind: Release
metadata:
  name: shards
spec:
  version: "1.42"
  clusters: [{ name: eu, kubeconfigSecret: eu, hosts: ["eu.example:6443"], namespace: games }]
  stages:
    - name: test
      selector:
        matchLabels: { ring: test }
        matchExpressions: [{ key: tier, operator: In, values: [game] }]
      hook:
        templateName: logins
        args: [{ name: limit, value: "5" }]
        activeDeadlineSeconds: 600
        ttlSecondsAfterFinished: 3600
      pause: { duration: 1h }
      onFailure: abort
    - name: europe
      clusters: [local, eu]
      maxConcurrent: 10%
      maxFailed: 1
      waitForMatches: true
      windows: [{ days: [Tue], start: "04:00", minutes: 180, timeZone: Europe/Berlin }]
status:
  waiting:
    - reason: PodsNotReady
      conditions: [Ready]
      summary: A pod is not available
      verbs: [abort]
      since: "2026-03-03T04:00:00Z"
      warning: The pause could not be written
  commands: { verbs: [pause, abort], revision: r2, step: 1, stage: test }
  observedGeneration: 1
  version: "1.42"
  phase: Aborted
  fastRollback: true
  conditions:
    - {
        type: Ready,
        status: "False",
        reason: ReleaseAborted,
        message: Aborted.,
        lastTransitionTime: "2026-01-02T03:04:05Z",
        observedGeneration: 1,
      }
  currentStage: test
  startTime: "2026-01-02T03:04:05Z"
  completionTime: "2026-01-02T03:04:05Z"
  stages:
    - name: test
      phase: Hook
      members: 3
      updated: 1
      updating: 1
      failed: 1
      clusters: [{ name: local, members: 3, updated: 1, updating: 1, failed: 1 }]
      images: [x7k2p, m4d8b]
      untestedImages: [m4d8b]
      untested: true
      interrupted: true
      unchecked: false
      superseded: "1.41"
      nothingToUndo: true
      startTime: "2026-01-02T03:04:05Z"
      nextWindowTime: "2026-01-02T03:04:05Z"
      hookRun: release-shards-test-x7k2p-1
      hookPassed: false
      hookFailure: HookRun release-shards-test-x7k2p-1 is Failed
      pauseStartTime: "2026-01-02T03:04:05Z"
      pauseEndTime: "2026-01-02T03:04:05Z"
      completionTime: "2026-01-02T03:04:05Z"
  rollback: false
  revisions:
    - member: gamedeployment/test-1
      revision: 65bb57b6b5
      change: Forward
      released: k9vk5j
      rebuild: m4d8bx
      testedDisk: x7kd2m
      unreadySince: "2026-01-02T03:04:05Z"
      overdueSince: "2026-01-02T03:04:05Z"
      previous: vnrcxjk
      earlier: [zkvc7gg]
      reverted: { generation: 3, sameVersion: true }
  leftOutCount: 1
  leftOut: [{ object: statefulset/chat, reason: UnsupportedKind, message: A StatefulSet cannot be a member }]
  resuming: [{ member: gamedeployment/test-1, revision: test-1-65bb57b6b5, step: 1 }]
  membersWithWorlds: gamestatefulset/world
  knownHosts: [{ secret: eu, hosts: [eu.example] }]
  unavailableClusters: [{ name: eu, reason: ClusterUnreachable, message: It does not respond }]
  admitted:
    [
      {
        member: gamedeployment/test-1,
        cluster: local,
        uid: 7c1d,
        generation: 2,
        revision: test-1-65bb57b6b5,
        sequence: 4,
        withdrawing: true,
      },
    ]
  outages: [{ member: gamedeployment/test-3, since: "2026-01-02T03:04:05Z", upSince: "2026-01-02T03:04:35Z" }]
  retrying: [{ member: gamedeployment/test-2, afterCommand: 5f0c }]
  skipped: ["cluster:eu"]
  freeze: { time: "2026-01-02T03:04:05Z", message: Paused by ana }
  abort: { time: "2026-01-02T03:04:05Z", message: Requested by ana, requested: true, delivered: true }
  followsUnapproved: true
  promoted: true
  commandFailure: { member: gamedeployment/test-1, message: Forbidden, retryTime: "2026-01-02T03:04:05Z" }
  hookRuns: 1
  lastCommandTime: "2026-01-01T00:00:00.000Z"
  lastCommand: { id: 9a1e, response: Resumed }
  log:
    - {
        time: "2026-01-02T03:04:05Z",
        version: "1.42",
        stage: test,
        reason: abort,
        message: Aborted,
        by: ana,
        commandUid: 5f0c,
      }
  history:
    [
      {
        version: "1.41",
        outcome: Completed,
        rollback: false,
        startTime: "2026-01-02T03:04:05Z",
        endTime: "2026-01-02T03:04:05Z",
      },
    ]
