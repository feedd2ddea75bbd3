# An OCI image with one disk file in /disk. A new one replaces each VM's root disk. Use a new tag or a digest for each.
image: example/web:1
replicas: 3
resources:
  vcpus: 1
  memoryMiB: 1024
# The guest's HTTP port. The probe connects to it, and the hook asks it for `path`.
port: 80
path: /
# The size of each VM's disk /dev/disk/by-id/virtio-data, which a new image leaves as it is.
dataGiB: 1
# A VM fails if it is not ready this long after its shutdown grace period and the import of its image.
progressDeadlineSeconds: 600
# New user data replaces the root disks too.
userData: |
  #cloud-config
