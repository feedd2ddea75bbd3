apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeNodeBackup
metadata:
  name: first-backup
spec:
  computeNode: first-vm
