# Runs before a pod is deleted or updated. Polls every second until the pod has no players.
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: players-gone
spec:
  args:
    - name: PodName
  metrics:
    - name: players
      interval: 1s
      successfulLimit: 1
      successCondition: asInt(result) == 0
      provider:
        web:
          url: http://lobby-admin.example:8080/players/{{ args.PodName }}
          jsonPath: "{$.players}"
---
# Runs at the hook step. All three measurements must succeed.
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: canary-healthy
spec:
  metrics:
    - name: error-percent
      interval: 1s
      count: 3
      failureLimit: 0
      successCondition: asFloat(result) < 1.5
      provider:
        web:
          url: http://lobby-admin.example:8080/errors
          jsonPath: "{$.percent}"
