# Uses every field of an ImageLoader.
apiVersion: tkex.tencent.com/v1alpha1
kind: ImageLoader
metadata:
  name: every-field
spec:
  images: [example/arena:2]
  imagePullSecrets: [{ name: registry }]
  serviceAccountName: puller
  imagePullPolicy: Always
  podSelector:
    matchLabels: { app: arena }
    matchExpressions: [{ key: tier, operator: In, values: [match] }]
  nodeSelector:
    names: [node-1, node-2, node-3]
    matchLabels: { kubernetes.io/arch: amd64 }
  tolerations: [{ key: pool, operator: Equal, value: games, effect: NoExecute, tolerationSeconds: 900 }]
  jobTimeout: 300
  backoffLimit: 2
  parallelism: 5
status:
  observedGeneration: 1
  revision: x7k2p
  startTime: "2026-01-01T10:00:00Z"
  completionTime: "2026-01-01T10:05:00Z"
  desired: 3
  active: 1
  completed: 2
  succeeded: 1
  loadedNodes: [node-1]
  failedNodes: [node-2]
  activePulls: [{ node: node-3, attempt: 1, startTime: "2026-01-01T10:00:00Z" }]
  failedStatuses: [{ node: node-2, name: "example/arena:2", message: ErrImagePull }]
  conditions:
    - type: Ready
      status: "False"
      reason: Prewarming
      message: 1 of 3 nodes have pulled the images
      lastTransitionTime: "2026-01-01T10:00:00Z"
      observedGeneration: 1
