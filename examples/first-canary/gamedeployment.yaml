# An image change updates two of the five pods in place, then pauses until you resume.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: arena
spec:
  replicas: 5
  selector:
    matchLabels: { app: arena }
  updateStrategy:
    type: InplaceUpdate
    maxUnavailable: 2
    canary:
      steps:
        - partition: 3
        - pause: {}
        - partition: 1
        - pause: { duration: 10 }
    inPlaceUpdateStrategy:
      gracePeriodSeconds: 5
  template:
    metadata:
      labels: { app: arena }
    spec:
      containers:
        - name: game
          image: example/arena:1
