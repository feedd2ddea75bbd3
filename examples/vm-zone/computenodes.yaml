# VMs of one anti-affinity group never share a node, and prefer different clusters.
apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeNode
metadata:
  name: web-1
spec:
  availabilityZone: east
  image: { containerDisk: "example/debian:12" }
  resources: { vcpus: 2, memoryMiB: 2048 }
  placement: { antiAffinityGroup: web }
---
apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeNode
metadata:
  name: web-2
spec:
  availabilityZone: east
  image: { containerDisk: "example/debian:12" }
  resources: { vcpus: 2, memoryMiB: 2048 }
  placement: { antiAffinityGroup: web }
