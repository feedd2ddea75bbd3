apiVersion: v1
kind: Secret
metadata:
  name: db-user-data
stringData:
  userdata: |
    #cloud-config
    packages:
      - postgresql
