# A server is removed only after its last player has left.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: arena-drain
spec:
  replicas: 2
  selector:
    matchLabels: { app: arena-drain }
  preDeleteUpdateStrategy:
    hook: { templateName: arena-empty }
  template:
    metadata:
      labels: { app: arena-drain }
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
---
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: arena-empty
spec:
  metrics:
    - name: players
      interval: 2s
      consecutiveSuccessfulLimit: 1
      successCondition: asInt(result) == 0
      provider:
        web:
          url: http://{{ args.PodIP }}:8080/status
          jsonPath: "{$.players}"
