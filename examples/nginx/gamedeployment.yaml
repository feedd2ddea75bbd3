# An image change updates two of the five pods in place, and pauses until you resume. Any cluster can pull this image.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: nginx
spec:
  replicas: 5
  selector:
    matchLabels: { app: nginx }
  updateStrategy:
    type: InplaceUpdate
    maxUnavailable: 2
    canary:
      steps:
        - canaryReplicas: 2
        - pause: {}
  template:
    metadata:
      labels: { app: nginx }
    spec:
      containers:
        - name: nginx
          image: nginx:1.28
