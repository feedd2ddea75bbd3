# Shards are updated in place: one first, half after you resume, and the rest after a health check.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameStatefulSet
metadata:
  name: shards
spec:
  serviceName: shards
  replicas: 8
  podManagementPolicy: Parallel
  reserveOrders: [4, 13] # skip these ordinals; the pods are 0 to 3 and 5 to 8
  disableReadinessGate: false
  selector:
    matchLabels: { app: shards }
  scaleStrategy:
    createBatch: 4
  updateStrategy:
    type: InplaceUpdate
    rollingUpdate:
      maxUnavailable: 25%
      maxSurge: 1
    inPlaceUpdateStrategy:
      gracePeriodSeconds: 15 # delay between taking a pod out of service and patching its images
      policy: OrderedReady # update the proxy first, then the shard once the proxy is ready
      fallback: Recreate # if an in-place update is impossible, run the pre-delete hook and recreate the pod
    canary:
      backgroundHook: # measures the new pods until the rollout ends
        templateName: shards-crashes
        args:
          - { name: MaxWindow, value: 10m }
        fromStep: 0
        onFailure: pause # the default: stop updating, and wait for a command
        activeDeadlineSeconds: 604800 # a rollout that stays open for a week counts as failed
        ttlSecondsAfterFinished: 86400
      progressDeadlineAbort: true # abort if the new pods do not become available
      rollbackWindow: { revisions: 2 } # return to a recent revision without the steps
      skipStepsOnRestart: true
      steps:
        - canaryReplicas: 1
        - pause: {}
        - partition: 50% # counts the pods that stay old
        - hook:
            templateName: shards-healthy
            args:
              - { name: limit, value: "2" }
            activeDeadlineSeconds: 300
            ttlSecondsAfterFinished: 86400
          onFailure: pause # the default: wait for retry, skip or abort
        - pause: { duration: 600 }
  preDeleteUpdateStrategy:
    hook: { templateName: shard-empty }
    retry: false
  preInplaceUpdateStrategy:
    hook:
      templateName: shard-empty
      args:
        - { name: path, value: restart }
      activeDeadlineSeconds: 1800
      ttlSecondsAfterFinished: 600
    retry: false
  postInplaceUpdateStrategy:
    hook:
      templateName: shard-announced
      args:
        - { name: region, value: eu }
      activeDeadlineSeconds: 60
      ttlSecondsAfterFinished: 600
    retry: false
  template:
    metadata:
      labels: { app: shards }
      annotations: { example.com/season: "7" }
    spec:
      containers:
        - name: proxy
          image: example/proxy:1
        - name: shard
          image: example/shard:1
