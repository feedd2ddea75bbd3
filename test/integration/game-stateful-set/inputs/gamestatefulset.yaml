# A canary as users of the BCS operators write it.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameStatefulSet
metadata:
  name: chess-tables
spec:
  replicas: 6
  serviceName: tables
  podManagementPolicy: Parallel
  selector:
    matchLabels: { game: chess }
  template:
    metadata:
      labels: { game: chess }
    spec:
      containers:
        - name: board
          image: chess:1
          imagePullPolicy: IfNotPresent
          command: [chess]
          args: [--port, "7000"]
          ports: [{ name: play, containerPort: 7000 }]
  preDeleteUpdateStrategy:
    hook: { templateName: idle }
  updateStrategy:
    type: InplaceUpdate
    rollingUpdate: { partition: 2 }
    inPlaceUpdateStrategy: { gracePeriodSeconds: 20 }
    canary:
      steps:
        - partition: 4
        - pause: {}
        - partition: 2
        - pause: { duration: 90 }
        - hook: { templateName: idle }
        - pause: {}
