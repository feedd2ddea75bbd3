# Runs before a pod is deleted. Polls every two seconds until the room is empty twice in a row.
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: room-empty
spec:
  args:
    - name: port
  metrics:
    - name: players
      interval: 2s
      consecutiveSuccessfulLimit: 2
      successCondition: asInt(result) == 0
      provider:
        web:
          url: http://{{ args.PodIP }}:{{ args.port }}/players
          jsonPath: "{$.players}"
