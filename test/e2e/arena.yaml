apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: save
spec:
  args:
    - name: PodIP
  metrics:
    - name: saved
      successCondition: asInt(result) > 0
      provider:
        web:
          url: http://{{ args.PodIP }}:8080/save
          method: POST
          timeoutSeconds: 120
          jsonPath: "{$.saves}"
---
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: arena
spec:
  replicas: 3
  selector:
    matchLabels: { app: arena }
  preInplaceUpdateStrategy:
    hook: { templateName: save }
  updateStrategy:
    type: InplaceUpdate
    maxUnavailable: 2
    canary:
      steps:
        - partition: 2
        - pause: {}
  template:
    metadata:
      labels: { app: arena }
    spec:
      containers:
        - name: game
          image: example/arena:1
          readinessProbe:
            tcpSocket: { port: 8080 }
            periodSeconds: 1
            timeoutSeconds: 60
