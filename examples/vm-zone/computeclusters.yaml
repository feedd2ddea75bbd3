# The controller's own cluster. Once any ComputeCluster exists, new VMs go only to ComputeClusters.
apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeCluster
metadata:
  name: east-1
spec:
  availabilityZone: east
---
apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeCluster
metadata:
  name: east-2
spec:
  availabilityZone: east
  weight: 80 # preferred over east-1, which has the default of 50, if both fit about equally well
  kubeconfigSecretRef:
    namespace: holdfast-system
    name: east-2
