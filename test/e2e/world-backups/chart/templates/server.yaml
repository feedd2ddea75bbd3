apiVersion: apps/v1
kind: Deployment
metadata:
  name: world
spec:
  replicas: 1
  strategy: { type: Recreate }
  selector:
    matchLabels: { app: world }
  template:
    metadata:
      labels: { app: world }
    spec: {{ merge (dict "volumes" (list (dict "name" "data" "persistentVolumeClaim" (dict "claimName" "world")))) .Values.pod | toJson }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: world
  labels: { app: world }
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: 1Gi }
