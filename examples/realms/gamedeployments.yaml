# The label holdfast.dev/release makes a workload a member. Change the annotation holdfast.dev/version with the image.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: realm-test
  labels: { holdfast.dev/release: realms, ring: test }
  annotations: { holdfast.dev/version: "1.41" }
spec:
  replicas: 3
  progressDeadlineSeconds: 600 # pods that never start then abort the stage too
  selector:
    matchLabels: { app: realm-test }
  template:
    metadata:
      labels: { app: realm-test, ring: test }
    spec:
      containers:
        - { name: realm, image: "example/realm:1.41" }
---
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: realm-beta
  labels: { holdfast.dev/release: realms, ring: beta }
  annotations: { holdfast.dev/version: "1.41" }
spec:
  replicas: 3
  selector:
    matchLabels: { app: realm-beta }
  template:
    metadata:
      labels: { app: realm-beta, ring: beta }
    spec:
      containers:
        - { name: realm, image: "example/realm:1.41" }
---
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: realm-1
  labels: { holdfast.dev/release: realms, ring: live }
  annotations: { holdfast.dev/version: "1.41" }
spec:
  replicas: 3
  selector:
    matchLabels: { app: realm-1 }
  template:
    metadata:
      labels: { app: realm-1, ring: live }
    spec:
      containers:
        - { name: realm, image: "example/realm:1.41" }
---
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: realm-2
  labels: { holdfast.dev/release: realms, ring: live }
  annotations: { holdfast.dev/version: "1.41" }
spec:
  replicas: 3
  selector:
    matchLabels: { app: realm-2 }
  template:
    metadata:
      labels: { app: realm-2, ring: live }
    spec:
      containers:
        - { name: realm, image: "example/realm:1.41" }
---
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: realm-3
  labels: { holdfast.dev/release: realms, ring: live }
  annotations: { holdfast.dev/version: "1.41" }
spec:
  replicas: 3
  selector:
    matchLabels: { app: realm-3 }
  template:
    metadata:
      labels: { app: realm-3, ring: live }
    spec:
      containers:
        - { name: realm, image: "example/realm:1.41" }
