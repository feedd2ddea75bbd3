apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeCluster
metadata:
  name: east
spec:
  availabilityZone: zone-a
  kubeconfigSecretRef: { namespace: holdfast-system, name: east, key: config }
  cordoned: true
  taints: [{ key: dedicated, value: databases }]
  weight: 80
status:
  observedGeneration: 1
  nodes: 3
  computeNodes: 12
  conditions:
    - type: Ready
      status: "True"
      reason: Ready
      message: The cluster has 3 nodes for VMs
      observedGeneration: 1
      lastTransitionTime: "2026-01-01T00:00:00Z"
