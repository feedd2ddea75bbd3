apiVersion: compute.holdfast.dev/v1alpha1
kind: ComputeNode
metadata:
  name: db
spec:
  image:
    containerDisk: example/debian:13 # or the url and sha256 of a disk image
  resources: { vcpus: 2, memoryMiB: 2048 }
  root:
    storage: PersistentVolumeClaim # by default, a directory of the node
    sizeGiB: 20
  network:
    mode: Nat # allows live migration, unlike Bridge
  userDataSecretRef: { name: db-cloud-init } # with the key `userdata`
  powerState: Running # or Stopped
  deletionPolicy: Retain # the default; Delete erases the root disk with this object
