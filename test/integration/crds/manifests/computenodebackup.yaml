apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeNodeBackup
metadata:
  name: monday
spec: { computeNode: database, storageClassName: nfs }
status:
  observedGeneration: 1
  phase: Completed
  reason: DataDisksSkipped
  message: The backup has only the root disk
  progress: { diskBytes: 21474836480, diskTotalBytes: 21474836480 }
  computeNodeUid: database-uid
  startedAt: "2026-01-01T00:00:00Z"
  restarts: { count: 1, at: "2025-12-31T23:59:00Z", reason: NodeDrained, message: The drain evicted its pod }
  completedAt: "2026-01-01T00:01:00Z"
  sizeGiB: 20
  firmware: UEFI
  source: { uuid: 7b1e0c52-93d4-4a6f-8c21-5e0f3a9d1b47, mac: "fa:16:3e:00:00:01", skippedDataDisks: [logs] }
  cluster: east
  clusterUid: east-uid
  claimName: backup-monday-5c1d9a42
  node: node-2
  isDiskMissing: false
  checksum: c4c4c4c4c4c4c4c4c4c4c4c4c4c4c4c4c4c4c4c4c4c4c4c4c4c4c4c4c4c4c4c4
  isDamaged: false
  transfer:
    id: 0b9d6f0e-3a57-4c1e-9f2d-6e8a4b7c5d13
    computeNode: restored
    computeNodeUid: restored-uid
    stage: Admitted
    since: "2026-01-02T00:01:00Z"
    node: node-2
    podUid: pod-uid
    reason: Connecting
    message: The agents have not connected
  failedRestores:
    - {
        computeNodeUid: restored-uid,
        attempts: 1,
        at: "2026-01-02T00:00:00Z",
        reason: PodLost,
        message: It was deleted,
      }
  stepError: { step: updateBackupPod, reason: RequestRejected, message: denied, since: "2026-01-02T00:01:00Z" }
  conditions:
    - type: Ready
      status: "True"
      reason: DataDisksSkipped
      message: The backup has only the root disk
      observedGeneration: 1
      lastTransitionTime: "2026-01-01T00:01:00Z"
---
apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeNodeBackup
metadata:
  name: tuesday
spec:
  computeNode: database
  repository: offsite
  snapshot: 5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e
status:
  observedGeneration: 1
  phase: Lost
  reason: Damaged
  message: The repository has damaged data
  completedAt: "2026-01-02T00:01:00Z"
  damageFoundAt: "2026-01-02T00:00:30Z"
  pauseMs: 12
  consistency: Crash
  freezeError: The ComputeNode's spec.freeze.enabled is false
  freezeReason: Disabled
  snapshot:
    id: 5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e5e
    takenAt: "2026-01-02T00:00:00Z"
    problem: Damaged
    vm:
      namespace: default
      name: database
      uuid: 7b1e0c52-93d4-4a6f-8c21-5e0f3a9d1b47
      mac: "fa:16:3e:00:00:01"
      manifest: '{"labels":{},"spec":{}}'
      dataDiskFiles: [data]
      skippedDataDisks: [cache]
      hasUserData: true
      addresses: [storage=198.51.100.9]
      clusterUid: east-uid
      lineage:
        - { id: database-uid, since: "2026-01-01T12:00:00Z" }
        - { id: earlier-uid, until: "2026-01-01T00:00:00Z" }
      claims:
        - name: database-logs
          dataDisk: logs
          sizeBytes: 10737418240
          storageClassName: nfs
          volumeMode: Filesystem
          accessModes: [ReadWriteOnce]
    files:
      - { name: root.qcow2, virtualBytes: 21474836480 }
      - { name: data-logs.qcow2, virtualBytes: 9941549056 }
---
apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeNodeBackup
metadata:
  name: wednesday
spec: { computeNode: database, repository: offsite }
status:
  observedGeneration: 1
  phase: Pending
  reason: WaitingForSnapshot
  message: ComputeNode database has not exported its disks
  blockedSince: "2026-01-03T00:00:00Z"
  transfer:
    id: 6c1f2a7e-8b34-4d59-a0e2-3f7b9c4d1e68
    computeNode: database
    computeNodeUid: database-uid
    stage: Offered
    since: "2026-01-03T00:01:00Z"
    readerKey: cHVibGljIGtleQ==
    disksHash: 5c1d9a42
---
apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeNode
metadata:
  name: restored
spec:
  image: { backup: monday }
  resources: { vcpus: 2, memoryMiB: 4096 }
  root: { storage: NodeLocal }
  network: { mode: Bridge, addressing: DHCP }
  numa: { policy: None, pinCPUs: false }
  powerState: Running
  onGuestShutdown: Stop
  onCrash: Restart
  recoveryPolicy: Reattach
  deletionPolicy: Delete
  terminationGracePeriodSeconds: 60
status:
  observedGeneration: 1
  phase: Provisioning
  reason: RestoringBackup
  message: Copying the disk
  activeCopy: { id: 0b9d6f0e-3a57-4c1e-9f2d-6e8a4b7c5d13, backup: monday, role: Target }
---
apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeNodeBackup
metadata:
  name: world-early
spec:
  claim: world
  repository: offsite
  hooks:
    before: &hook
      templateName: save-off
      args: [{ name: level, value: overworld }]
      activeDeadlineSeconds: 60
      ttlSecondsAfterFinished: 60
    after: *hook
  atStop:
    when: Before
    server: &server
      workload: Deployment/world
      pod: world-5b7d9-x2k4q
      podUid: world-uid
      revision: world-5b7d9
      image: game:1
      runAsUser: 1000
      runAsGroup: 3000
      node: node-1
      fsGroup: 2000
      supplementalGroups: [4000]
status:
  observedGeneration: 1
  phase: Completed
  reason: ""
  message: ""
  consistency: Held
  server: *server
  hold:
    stage: After
    pod: world-5b7d9-x2k4q
    podUid: world-uid
    process: x7k2m9b
    hookRun: backup-after-x7k2m9b
    failures: 1
    failedAt: "2026-01-02T03:04:05Z"
    message: The game does not answer
  snapshot:
    id: 5d41402abc4b2a76b9719d911017c5925d41402abc4b2a76b9719d911017c592
    takenAt: "2026-01-02T03:04:00Z"
    files: []
    world:
      namespace: default
      name: world
      uuid: claim-uid
      clusterUid: cluster-uid
      size: 10Gi
      storageClassName: local
      accessModes: [ReadWriteOnce]
      labels: { app: world }
      server: *server
      consistency: Held
      isAfterStop: false
---
apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeNodeBackup
metadata:
  name: world-restore
spec:
  claim: world
  repository: offsite
  stop: { user: developer, reason: bad update, notAfter: "2026-01-02T04:00:00Z", hold: false, revisions: [world-7c8f6] }
  restore: { backup: world-early, skipBackup: true }
status:
  observedGeneration: 1
  phase: Skipped
  reason: ""
  message: ""
  restore:
    phase: Completed
    reason: Completed
    message: All files are verified
    snapshot: 5d41402abc4b2a76b9719d911017c5925d41402abc4b2a76b9719d911017c592
    startedAt: "2026-01-02T03:50:00Z"
    completedAt: "2026-01-02T03:51:00Z"
