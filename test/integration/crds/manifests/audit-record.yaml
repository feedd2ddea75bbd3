apiVersion: holdfast.dev/v1alpha1
kind: AuditRecord
metadata:
  name: stop
spec:
  namespace: games
  kind: GameStatefulSet
  name: world
  pod: world-0
  stop:
    time: "2026-01-01T10:00:00Z"
    podUid: 0b0e6a52-5d0c-4a53-9d0e-0d6f1c7f3a11
    revision: world-7d9f
    cause: Restart
    isInPlace: true
    images: x7k2p9f
    user: ana
    command: world-x7k2p
    force: true
    isVerified: true
    fieldManager: helm
    reason: it lags
    players: 7
    isClaimed: true
    isForced: true
    hook: passed
    end: failed
    exitCode: 1
---
apiVersion: holdfast.dev/v1alpha1
kind: AuditRecord
metadata:
  name: request
spec: { namespace: games, kind: PlayerGuard, name: world, request: restart by `ana` (verified) }
