# Runs before a pod is deleted or updated. Polls every second until the shard has no players.
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: shard-empty
spec:
  args:
    - { name: path, value: leave }
  metrics:
    - name: players
      interval: 1s
      successfulLimit: 1
      successCondition: asInt(result) == 0
      provider:
        web:
          url: http://{{ args.PodIP }}:8080/players/{{ args.path }}
          jsonPath: "{$.players}"
---
# Runs after an in-place update. Registers the shard with the directory service.
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: shard-announced
spec:
  args:
    - name: region
  metrics:
    - name: announced
      successCondition: result == "ok"
      provider:
        web:
          url: http://directory.example/{{ args.region }}/announce/{{ args.PodName }}
          headers:
            - { key: X-Pod, value: "{{ args.PodName }}" }
          jsonPath: "{$.answer}"
---
# Runs at the hook step. At most one of the five measurements may fail.
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: shards-healthy
spec:
  args:
    - { name: limit, value: "1" }
  metrics:
    - name: error-percent
      initialDelay: 30s
      interval: 10s
      count: 5
      failureLimit: 1
      successCondition: asFloat(result) < 1.5
      failureCondition: asFloat(result) >= 1.5
      provider:
        web:
          url: http://metrics.example/shards/errors?limit={{ args.limit }}
          jsonPath: "{$.percent}"
---
# Runs beside the canary steps. The second measurement that finds a crash fails it.
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: shards-crashes
spec:
  metrics:
    - name: crashes
      interval: 30s
      failureLimit: 1
      successCondition: asInt(result) == 0
      provider:
        web:
          url: http://metrics.example/shards/crashes?pods={{ args.CanaryPods }}&from={{ args.From }}
          jsonPath: "{$.count}"
