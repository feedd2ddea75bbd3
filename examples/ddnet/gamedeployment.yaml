apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: ddnet
spec:
  replicas: 4
  players: { protocol: Teeworlds, port: game }
  hostPorts:
    - { name: game, from: 8300, to: 8399 }
  updateStrategy: { type: InplaceUpdate, maxUnavailable: 1 }
  selector:
    matchLabels: { app: ddnet }
  template:
    metadata:
      labels: { app: ddnet }
    spec:
      containers:
        - name: game
          image: example/ddnet:1
          command: [DDNet-Server, "sv_register 0; sv_map dm1; sv_port 8303"]
          ports:
            - { name: game, containerPort: 8303, protocol: UDP }
