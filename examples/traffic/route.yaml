# The label lets Holdfast narrow a Service's selector to one revision during a rollout.
apiVersion: v1
kind: Service
metadata:
  name: shop
  labels: { holdfast.dev/deployment: shop }
spec:
  selector: { app: shop }
  ports: [{ port: 80, targetPort: 8080 }]
---
apiVersion: v1
kind: Service
metadata:
  name: shop-canary
  labels: { holdfast.dev/deployment: shop }
spec:
  selector: { app: shop }
  ports: [{ port: 80, targetPort: 8080 }]
---
# These weights send everything to the stable revision, so it is safe to apply this file during a rollout.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: shop
spec:
  parentRefs: [{ name: public }]
  rules:
    - backendRefs:
        - { name: shop, port: 80, weight: 100 }
        - { name: shop-canary, port: 80, weight: 0 }
