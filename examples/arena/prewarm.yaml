# The nodes pull a new image before the first server restarts.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: arena-prewarm
  annotations:
    imageloader.webhook.bkbcs.tencent.com: "true"
spec:
  replicas: 2
  selector:
    matchLabels: { app: arena-prewarm }
  updateStrategy:
    type: InplaceUpdate
    maxUnavailable: 1
    inPlaceUpdateStrategy:
      gracePeriodSeconds: 5 # time for clients to notice that the pod is not ready
  template:
    metadata:
      labels: { app: arena-prewarm }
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
