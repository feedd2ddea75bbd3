# Each pod keeps its name and volume. An update recreates one pod at a time, highest ordinal first.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameStatefulSet
metadata:
  name: world
spec:
  serviceName: world
  replicas: 4
  podManagementPolicy: Parallel # with OrderedReady, a crashed world keeps all higher ordinals from starting
  revisionHistoryLimit: 3
  progressDeadlineSeconds: 900
  hostPorts:
    - name: game
      from: 8000 # world-N gets port 8000 + 2N of its node
      to: 8099
      with: [query] # gets the next number, as in the template
      passthrough: false # if true, the server must listen on that number, which is in CONTAINER_PORT_GAME
  selector:
    matchLabels: { app: world }
    matchExpressions:
      - { key: app, operator: NotIn, values: [arena, lobby] }
  updateStrategy:
    type: RollingUpdate
    paused: false
    rollingUpdate:
      partition: 25% # world-0 stays at the old revision until you lower this
      maxUnavailable: 1
  preDeleteUpdateStrategy:
    hook:
      templateName: world-saved
      args:
        - { name: port, value: "9000" }
      activeDeadlineSeconds: 900
      ttlSecondsAfterFinished: 3600
    retry: false
  template:
    metadata:
      labels: { app: world }
    spec:
      terminationGracePeriodSeconds: 120
      containers:
        - name: world
          image: example/world:1
          ports:
            - { name: game, containerPort: 7777, protocol: UDP }
            - { name: query, containerPort: 7778, protocol: UDP }
          volumeMounts:
            - { name: saves, mountPath: /saves }
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: saves
        labels: { app: world }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
