# A new image replaces /game/rules in the running servers, and their players stay connected.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: arena-hot-patch
spec:
  replicas: 2
  selector:
    matchLabels: { app: arena-hot-patch }
  updateStrategy:
    type: HotPatchUpdate
    maxUnavailable: 1
  template:
    metadata:
      labels: { app: arena-hot-patch }
      annotations:
        # "signal": "SIGHUP" works too, but only a URL lets the server reject the new files.
        holdfast.dev/hot-patch: |
          {"container": "game", "paths": ["/game/rules"], "url": "http://127.0.0.1:8080/reload"}
    spec:
      containers:
        - name: game
          image: example/arena:1
          ports:
            - { name: players, containerPort: 7000 }
            - { name: admin, containerPort: 8080 }
          readinessProbe:
            httpGet: { path: /ready, port: admin }
            periodSeconds: 2
