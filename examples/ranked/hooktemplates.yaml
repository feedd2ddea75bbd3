# Runs before a pod is deleted or updated. Polls every five seconds until the match is over.
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: match-over
spec:
  args:
    - { name: reason, value: leave }
  metrics:
    - name: match
      interval: 5s
      successfulLimit: 1
      successCondition: result == "idle"
      provider:
        web:
          url: http://{{ args.PodIP }}:8080/match?reason={{ args.reason }}
          jsonPath: "{$.state}"
---
# Runs after an in-place update. Polls until the queue sends players to the pod again.
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: match-possible
spec:
  args:
    - name: queue
  metrics:
    - name: open
      interval: 2s
      successfulLimit: 1
      successCondition: result == "open"
      provider:
        web:
          url: http://queues.example/{{ args.queue }}/{{ args.PodName }}
          jsonPath: "{$.state}"
---
# Runs in the first canary step. All three measurements must succeed.
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: ranked-healthy
spec:
  policy: Ordered
  args:
    - { name: share, value: "10" }
  metrics:
    - name: disconnects
      interval: 20s
      count: 3
      successCondition: asInt(result) < 5
      provider:
        web:
          url: http://metrics.example/ranked/disconnects?share={{ args.share }}
          jsonPath: "{$.count}"
---
# Runs beside the canary steps. The second measurement that finds a crash fails it.
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: ranked-crashes
spec:
  metrics:
    - name: crashes
      interval: 30s
      failureLimit: 1
      successCondition: asInt(result) == 0
      provider:
        web:
          url: http://metrics.example/ranked/crashes?pods={{ args.CanaryPods }}&from={{ args.From }}
          jsonPath: "{$.count}"
