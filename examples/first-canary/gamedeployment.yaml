# An image change updates one empty server, and pauses until you resume. A server with players waits for them to leave.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: arena
spec:
  replicas: 4
  players: { protocol: Minecraft, port: game }
  hostPorts:
    - { name: game, from: 7810, to: 7829, passthrough: true }
  selector:
    matchLabels: { app: arena }
  updateStrategy:
    type: InplaceUpdate
    maxUnavailable: 2
    canary:
      steps:
        - canaryReplicas: 1
        - pause: {}
  template:
    metadata:
      labels: { app: arena }
    spec:
      containers:
        - name: game
          image: example/arena:1
          ports:
            - { name: game, containerPort: 25565 }
