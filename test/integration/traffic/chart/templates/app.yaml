apiVersion: v1
kind: Service
metadata: { name: web, labels: { holdfast.dev/deployment: web } }
spec: { selector: { app: web }, ports: [{ port: 80 }] }
---
apiVersion: v1
kind: Service
metadata: { name: web-canary, labels: { holdfast.dev/deployment: web } }
spec: { selector: { app: web }, ports: [{ port: 80 }] }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  annotations:
    holdfast.dev/canary: |
      traffic: { stableService: web, canaryService: web-canary, settleSeconds: 0 }
      steps: [{ weight: 50, pause: {} }]
spec:
  replicas: 2
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec: { containers: [{ name: web, image: "{{ .Values.image }}" }] }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { name: web }
spec:
  parentRefs: [{ name: public }]
  rules:
    - backendRefs: [{ name: web, port: 80, weight: 100 }, { name: web-canary, port: 80, weight: 0 }]
