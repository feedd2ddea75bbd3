apiVersion: v1
kind: ConfigMap
metadata:
  name: race-settings
data:
  server.cfg: |
    sv_map dm1
    sv_motd Welcome
---
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: race
spec:
  replicas: 2
  config:
    - { configMap: race-settings, reload: false } # DDNet reads its settings only at its start
  players: { protocol: Teeworlds, port: game }
  hostPorts:
    - { name: game, from: 8400, to: 8499 }
  updateStrategy:
    type: InplaceUpdate
    maxUnavailable: 1
    canary:
      steps:
        - canaryReplicas: 1
        - pause: {}
  selector:
    matchLabels: { app: race }
  template:
    metadata:
      labels: { app: race }
    spec:
      containers:
        - name: game
          image: example/ddnet:1
          command: [DDNet-Server, -f, /settings/server.cfg, "sv_register 0; sv_port 8303"]
          ports:
            - { name: game, containerPort: 8303, protocol: UDP }
          volumeMounts:
            - { name: settings, mountPath: /settings }
      volumes:
        - name: settings
          configMap: { name: race-settings }
