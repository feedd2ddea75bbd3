apiVersion: holdfast.dev/v1alpha1
kind: Command
metadata:
  name: lobby-skip
spec:
  target: { kind: GameDeployment, name: lobby }
  verb: skip
  user: ana
  reason: no players connected
  step: 1
  revision: lobby-7d9f
  pod: lobby-x7k2p
  notAfter: "2026-01-01T10:01:00Z"
status:
  phase: Rejected
  reason: Refused
  message: The rollout is at step 2, not at step 1
  targetUid: 0b0e6a52-5d0c-4a53-9d0e-0d6f1c7f3a11
  revision: lobby-7d9f
  deliveries:
    - { workflowId: gamedeployment/default/lobby, runId: run-2, firstRunId: run-1 }
  completionTime: "2026-01-01T10:00:01Z"
---
apiVersion: holdfast.dev/v1alpha1
kind: Command
metadata:
  name: db-1-restart
spec:
  target: { kind: ComputeNode, name: db-1 }
  verb: restart
  cd: true
  untested: true
  user: ana
  mode: Soft
  gracePeriodSeconds: 300
  notAfter: "2026-01-01T10:01:00Z"
status:
  phase: Applied
  sequence: 2
---
apiVersion: holdfast.dev/v1alpha1
kind: Command
metadata:
  name: db-1-migrate
spec:
  target: { kind: ComputeNode, name: db-1 }
  verb: migrate
  user: ana
  node: node-2
  restart: true
  notAfter: "2026-01-01T10:01:00Z"
---
apiVersion: holdfast.dev/v1alpha1
kind: Command
metadata:
  name: db-1-abort-migration
spec:
  target: { kind: ComputeNode, name: db-1 }
  verb: abortMigration
  user: ana
  force: true
  notAfter: "2026-01-01T10:01:00Z"
---
apiVersion: holdfast.dev/v1alpha1
kind: Command
metadata:
  name: db-1-recover
spec:
  target: { kind: ComputeNode, name: db-1 }
  verb: recover
  user: ana
  node: node-1
  backup: db-1-monday
  notAfter: "2026-01-01T10:01:00Z"
---
apiVersion: holdfast.dev/v1alpha1
kind: Command
metadata:
  name: shards-resume
spec:
  target: { kind: Release, name: shards }
  verb: resume
  user: ana
  version: "1.42"
  stage: test
  waitingFor: PausedByStage
  notAfter: "2026-01-01T10:01:00Z"
---
apiVersion: holdfast.dev/v1alpha1
kind: Command
metadata:
  name: lobby-withdraw
spec:
  target: { kind: GameDeployment, name: lobby }
  verb: admit
  user: ana
  revision: lobby-7d9f
  withdraw: true
  notAfter: "2026-01-01T10:01:00Z"
---
apiVersion: holdfast.dev/v1alpha1
kind: Command
metadata:
  name: world-force
spec:
  target: { kind: PlayerGuard, name: world }
  verb: restart
  user: ana
  pod: world-0
  podUid: 0b0e6a52-5d0c-4a53-9d0e-0d6f1c7f3a11
  force: true
  skipHook: true
  notAfter: "2026-01-01T10:01:00Z"
---
apiVersion: holdfast.dev/v1alpha1
kind: Command
metadata:
  name: lobby-restart
spec:
  target: { kind: GameDeployment, name: lobby }
  verb: restart
  user: ana
  inPlace: true
  override: true
  notAfter: "2026-01-01T10:01:00Z"
---
apiVersion: holdfast.dev/v1alpha1
kind: Command
metadata:
  name: default-audit
spec:
  target: { kind: Namespace, name: default }
  verb: audit
  user: ana
  audit:
    kind: GameDeployment
    name: lobby
    pod: lobby-x7k2p
    since: "2026-01-01T00:00:00Z"
    until: "2026-01-02T00:00:00Z"
    after: "0"
    summary: true
  notAfter: "2026-01-01T10:01:00Z"
status:
  phase: Applied
  page: '{"entries":[]}'
