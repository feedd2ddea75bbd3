apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeNode
metadata:
  name: first-vm
spec:
  image:
    containerDisk: example/debian:12 # an OCI image with one disk file in /disk
  resources:
    vcpus: 1
    memoryMiB: 1024
  # With a model, a drain moves the running VM to a node with another CPU too.
  cpuModel: Westmere # for production, the newest model that all your nodes have
