apiVersion: v2
name: vm-pool
description: Identical VMs behind one Service, which take a new image in stages.
version: 0.1.0
