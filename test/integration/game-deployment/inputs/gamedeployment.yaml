# A canary as users of the BCS operators write it.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: test-gamedeployment
spec:
  replicas: 5
  selector:
    matchLabels: { game: chess }
  template:
    metadata:
      labels: { game: chess }
    spec:
      containers:
        - name: board
          image: chess:1
          ports: [{ name: play, containerPort: 7000 }]
  preDeleteUpdateStrategy:
    hook: { templateName: test }
  updateStrategy:
    type: InplaceUpdate
    partition: 1
    maxUnavailable: 2
    inPlaceUpdateStrategy: { gracePeriodSeconds: 30 }
    canary:
      steps:
        - partition: 3
        - pause: {}
        - partition: 1
        - pause: { duration: 60 }
        - hook: { templateName: test }
        - pause: {}
