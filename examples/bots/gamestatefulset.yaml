# Bots with stable names. Each is updated only when you delete its pod.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameStatefulSet
metadata:
  name: bosses
spec:
  serviceName: bosses
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: bosses }
  updateStrategy:
    type: OnDelete
  template:
    metadata:
      labels: { app: bosses }
    spec:
      containers:
        - name: bot
          image: example/bot:1
