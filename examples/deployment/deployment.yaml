# An image change replaces two of the ten pods, and pauses until you resume.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  annotations:
    holdfast.dev/canary: |
      steps:
        - canaryReplicas: 20%
        - pause: {}
        - canaryReplicas: 50%
        - pause: { duration: 5 }
spec:
  replicas: 10
  strategy:
    rollingUpdate: { maxSurge: 2, maxUnavailable: 0 }
  selector:
    matchLabels: { app: web }
  template:
    metadata:
      labels: { app: web }
    spec:
      containers:
        - name: web
          image: example/web:1
