apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeNode
metadata:
  name: second-vm
spec:
  image:
    backup: first-backup
  resources:
    vcpus: 1
    memoryMiB: 1024
