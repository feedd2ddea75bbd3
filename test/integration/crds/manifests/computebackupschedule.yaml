apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeBackupSchedule
metadata:
  name: nightly
spec:
  repository: offsite
  selector:
    matchLabels: { tier: db }
    matchExpressions: [{ key: stage, operator: NotIn, values: [test] }]
  claimSelector:
    matchLabels: { app: world }
    matchExpressions: [{ key: stage, operator: NotIn, values: [test] }]
  hooks:
    before: &hook
      templateName: save-off
      args: [{ name: level, value: overworld }]
      activeDeadlineSeconds: 60
      ttlSecondsAfterFinished: 60
    after: *hook
  cron: "0 4 * * *"
  timeZone: Europe/Berlin
  keep: { last: 2, daily: 7, weekly: 4, monthly: 6 }
  storageClassName: scratch
status:
  observedGeneration: 1
  computeNodes: 2
  claims: 1
  lastRunAt: "2026-01-01T03:00:00Z"
  lastRetryAt: "2026-01-01T03:10:00Z"
  nextRunAt: "2026-01-03T03:00:00Z"
  runError: The backup of ComputeNode db cannot be created
  conditions:
    - type: Ready
      status: "False"
      reason: BackupNotCreated
      message: The backup of ComputeNode db cannot be created
      observedGeneration: 1
      lastTransitionTime: "2026-01-02T03:00:00Z"
