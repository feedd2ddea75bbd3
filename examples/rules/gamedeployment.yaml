# Rule servers. A kubelet that supports hot patches updates them without a restart.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: rules
spec:
  replicas: 6
  disableReadinessGate: true # Holdfast adds no readiness gate to these pods
  selector:
    matchLabels: { app: rules }
  updateStrategy:
    type: HotPatchUpdate
    maxUnavailable: 1
  template:
    metadata:
      labels: { app: rules }
    spec:
      containers:
        - name: rules
          image: example/rules:1
