apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeBackupRepository
metadata:
  name: offsite
spec:
  url: "s3:https://s3.example.com/vms/team"
  secretName: offsite
  workloadIdentity: true
  virtualHostedStyle: true
  readOnly: false
status:
  observedGeneration: 1
  phase: Failed
  reason: RepositoryUnreachable
  message: Listing failed, and is retried
  repositoryId: 5f2c1e0b5f2c1e0b5f2c1e0b5f2c1e0b5f2c1e0b5f2c1e0b5f2c1e0b5f2c1e0b
  snapshots: 12
  listedAt: "2026-01-08T00:00:00Z"
  listedGeneration: 1
  hasMore: true
  unreadable: [a41d7c93a41d7c93a41d7c93a41d7c93a41d7c93a41d7c93a41d7c93a41d7c93]
  verifiedAt: "2026-01-07T00:00:00Z"
  verifyRequest: monday
  damaged: [c07be215]
  checkedSuspects: [c07be215]
  prunedAt: "2026-01-07T04:10:00Z"
  retentionHash: b7kq2xf
  hasUnreportedRetention: true
  maintenanceDueAt: "2026-01-08T00:00:00Z"
  staleLock: { taskId: 7b1e0c52-93d4-4a6f-8c21-5e0f3a9d1b47, since: "2026-01-08T00:01:00Z", clusterUid: east-uid }
  failures:
    - { kind: Verify, attempts: 1, at: "2026-01-08T00:01:00Z", reason: PodLost, message: deleted, request: tuesday }
  task:
    id: 0b9d6f0e-3a57-4c1e-9f2d-6e8a4b7c5d13
    kind: Verify
    stage: Recording
    isExclusive: true
    removesData: false
    since: "2026-01-08T00:06:00Z"
    generation: 1
    clusterUid: east-uid
    request: tuesday
    retentionHash: b7kq2xf
    suspects: [c07be215]
  stepError: { step: recordSnapshots, reason: RequestRejected, message: denied, since: "2026-01-08T00:07:00Z" }
  conditions:
    - type: Ready
      status: "False"
      reason: RepositoryUnreachable
      message: Listing failed, and is retried
      observedGeneration: 1
      lastTransitionTime: "2026-01-08T00:01:00Z"
