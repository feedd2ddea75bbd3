apiVersion: holdfast.dev/v1alpha1
kind: AuditRecord
metadata: { name: 0b0e6a52-5d0c-4a53-9d0e-0d6f1c7f3a11 } # the pod's UID
spec:
  namespace: games
  kind: GameStatefulSet
  name: world
  pod: world-0
  stop:
    time: "2027-01-05T04:13:58Z"
    podUid: 0b0e6a52-5d0c-4a53-9d0e-0d6f1c7f3a11
    cause: Restart
    user: ana
    players: 7
    isForced: true
