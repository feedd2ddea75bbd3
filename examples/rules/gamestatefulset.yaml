# One rule server per region. The highest ordinal is updated first.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameStatefulSet
metadata:
  name: rules-of-regions
spec:
  serviceName: rules-of-regions
  replicas: 3
  disableReadinessGate: true
  selector:
    matchLabels: { app: rules-of-regions }
  updateStrategy:
    type: HotPatchUpdate
  template:
    metadata:
      labels: { app: rules-of-regions }
    spec:
      containers:
        - name: rules
          image: example/rules:1
