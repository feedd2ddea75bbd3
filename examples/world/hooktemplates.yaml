# Runs once before a pod is deleted, to save its state to disk. Request errors are retried.
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: world-saved
spec:
  args:
    - name: port
  metrics:
    - name: saved
      count: 1
      interval: 5s
      successCondition: result == "true"
      provider:
        web:
          url: http://{{ args.PodIP }}:{{ args.port }}/save
          timeoutSeconds: 60
          jsonPath: "{$.saved}"
