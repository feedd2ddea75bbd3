apiVersion: tkex.tencent.com/v1alpha1
kind: GameStatefulSet
metadata:
  name: balanced
spec:
  replicas: 2
  serviceName: balanced
  selector:
    matchLabels: { app: balanced }
  template:
    metadata:
      labels: { app: balanced }
    spec:
      containers:
        - name: game
          image: game:1
          ports: [{ name: game, containerPort: 7777, protocol: UDP }]
  serviceTemplate:
    metadata:
      labels: { tier: public }
      annotations: { metallb.io/allow-shared-ip: world }
    spec:
      type: LoadBalancer
      ports: [{ name: game, port: 7777, protocol: UDP, targetPort: game, appProtocol: example.com/game }]
      allocateLoadBalancerNodePorts: false
      externalTrafficPolicy: Cluster
      internalTrafficPolicy: Cluster
      ipFamilies: [IPv4]
      ipFamilyPolicy: SingleStack
      loadBalancerClass: example.com/balancer
      loadBalancerIP: 203.0.113.9
      loadBalancerSourceRanges: [198.51.100.0/24]
    portRange: { from: 7000, to: 7099 }
    warmUpSeconds: 0
    whenScaled: Retain
---
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: balanced
spec:
  replicas: 2
  selector:
    matchLabels: { app: balanced }
  template:
    metadata:
      labels: { app: balanced }
    spec:
      containers:
        - name: game
          image: game:1
          ports: [{ name: game, containerPort: 7777, protocol: UDP }]
  serviceTemplate:
    metadata:
      labels: { tier: public }
      annotations: { metallb.io/allow-shared-ip: world }
    spec:
      type: LoadBalancer
      ports: [{ name: game, port: 7777, protocol: UDP, targetPort: game, appProtocol: example.com/game }]
      allocateLoadBalancerNodePorts: false
      externalTrafficPolicy: Cluster
      internalTrafficPolicy: Cluster
      ipFamilies: [IPv4]
      ipFamilyPolicy: SingleStack
      loadBalancerClass: example.com/balancer
      loadBalancerIP: 203.0.113.9
      loadBalancerSourceRanges: [198.51.100.0/24]
    portRange: { from: 7000, to: 7099 }
    warmUpSeconds: 90
    whenScaled: Delete
