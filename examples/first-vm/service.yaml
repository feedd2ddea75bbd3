# A stable address for the guest. The Service has a ready endpoint only while the VM runs.
apiVersion: v1
kind: Service
metadata:
  name: first-vm
spec:
  selector:
    compute.holdfast.dev/name: first-vm # every VM's pod has this label
  ports:
    - { name: ssh, port: 22 }
