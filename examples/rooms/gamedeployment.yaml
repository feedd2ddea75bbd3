# Rooms are replaced 10% at a time, each after its last player has left.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: rooms
  labels:
    # If delete protection is installed, the workload must be scaled to 0 before it can be deleted.
    io.tencent.bcs.dev/deletion-allow: Cascading
  annotations:
    # Among equally ready pods, delete the one with the highest controller.kubernetes.io/pod-deletion-cost first.
    io.tencent.bcs.dev/pod-deletion-cost-sort-method: descend
spec:
  replicas: 40
  minReadySeconds: 5 # a pod counts as available when it has been ready this long
  revisionHistoryLimit: 5
  progressDeadlineSeconds: 1800 # Progressing turns False after 30 minutes without progress
  selector:
    matchLabels: { app: rooms }
    matchExpressions:
      - { key: tier, operator: In, values: [free, paid] }
      - { key: drained, operator: DoesNotExist }
  scaleStrategy:
    createBatch: 25% # initially create ten pods at a time, and wait until each batch is available
  updateStrategy:
    type: RollingUpdate
    partition: 10% # four pods stay at the old revision until you lower this
    maxUnavailable: 0
    maxSurge: 10%
    paused: false
  preDeleteUpdateStrategy:
    hook:
      templateName: room-empty
      args:
        - { name: port, value: "8080" }
      activeDeadlineSeconds: 7200 # the hook fails after two hours, and the pod stays until you retry or skip
      ttlSecondsAfterFinished: 600
    retry: false # set to true to retry failed hooks once
  template:
    metadata:
      labels: { app: rooms, tier: free }
      annotations: { example.com/owner: matchmaking }
    spec:
      terminationGracePeriodSeconds: 30
      containers:
        - name: room
          image: example/room:1
          ports:
            - { name: admin, containerPort: 8080 }
          readinessProbe:
            httpGet: { path: /ready, port: admin }
