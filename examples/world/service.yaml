# A headless Service that gives each pod a DNS name, such as world-0.world.
apiVersion: v1
kind: Service
metadata:
  name: world
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: world }
  ports:
    - { name: game, port: 7777, protocol: UDP }
