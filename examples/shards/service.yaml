# A headless Service that gives each pod a DNS name, such as shards-0.shards.
apiVersion: v1
kind: Service
metadata:
  name: shards
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: shards }
  ports:
    - { name: game, port: 7777, protocol: UDP }
