# There is no pre-update hook, so the pre-delete hook also drains each pod before an in-place update.
# After half of the pods are updated, a hook step checks the error rate.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: lobby
spec:
  replicas: 20
  selector:
    matchLabels: { app: lobby }
  preDeleteUpdateStrategy:
    hook:
      templateName: players-gone
  updateStrategy:
    type: InplaceUpdate
    maxUnavailable: 20%
    canary:
      steps:
        - canaryReplicas: 4
        - pause: {}
        - canaryReplicas: 10
        - pause: { duration: 5 }
        - hook: { templateName: canary-healthy }
    inPlaceUpdateStrategy:
      gracePeriodSeconds: 1
  template:
    metadata:
      labels: { app: lobby }
    spec:
      containers:
        - name: game
          image: example/lobby:1
        - name: sidecar
          image: example/sidecar:1
