# Pulls the next release on every node that runs an arena pod, or on all Linux nodes if there is none.
apiVersion: tkex.tencent.com/v1alpha1
kind: ImageLoader
metadata:
  name: arena-next
spec:
  images:
    - example/arena:2
  podSelector:
    matchLabels:
      app: arena
  nodeSelector:
    matchLabels:
      kubernetes.io/os: linux
  jobTimeout: 900
  parallelism: 20
