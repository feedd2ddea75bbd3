# Ranked match servers: a two-step canary that only updates in place.
apiVersion: tkex.tencent.com/v1alpha1
kind: GameDeployment
metadata:
  name: ranked
spec:
  replicas: 12
  selector:
    matchLabels: { app: ranked }
  updateStrategy:
    type: InplaceUpdate
    maxUnavailable: 25%
    inPlaceUpdateStrategy:
      gracePeriodSeconds: 30
      policy: OrderedUpdated # update the game after the sidecar runs its new image
      fallback: Fail # if an in-place update is impossible, keep the pods and report Degraded
    canary:
      backgroundHook: # measures the new pods until the rollout ends
        templateName: ranked-crashes
        args:
          - { name: MaxWindow, value: 10m }
        fromStep: 0
        onFailure: abort # revert the pods as soon as it fails
        activeDeadlineSeconds: 604800 # a rollout that stays open for a week counts as failed
        ttlSecondsAfterFinished: 86400
      progressDeadlineAbort: true # abort if the new pods do not become available
      rollbackWindow: { revisions: 2 } # return to a recent revision without the steps
      skipStepsOnRestart: true
      steps:
        # Within a step, the order is canaryReplicas or partition, hook, pause.
        - canaryReplicas: 1
          hook:
            templateName: ranked-healthy
            args:
              - { name: share, value: "8" }
            activeDeadlineSeconds: 600
            ttlSecondsAfterFinished: 86400
          onFailure: abort # revert the pods automatically if the hook fails
          pause: {}
        - partition: 50% # counts the pods that stay old
          pause: { duration: 900 }
  preDeleteUpdateStrategy:
    hook: { templateName: match-over }
  preInplaceUpdateStrategy:
    hook:
      templateName: match-over
      args:
        - { name: reason, value: update }
      activeDeadlineSeconds: 3600
      ttlSecondsAfterFinished: 3600
    retry: false
  postInplaceUpdateStrategy:
    hook:
      templateName: match-possible
      args:
        - { name: queue, value: ranked }
      activeDeadlineSeconds: 120
      ttlSecondsAfterFinished: 3600
    retry: false
  template:
    metadata:
      labels: { app: ranked }
    spec:
      containers:
        - name: sidecar
          image: example/sidecar:1
        - name: game
          image: example/game:1
