apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: test
spec:
  args:
    - name: PodName
  metrics:
    - name: idle
      count: 2
      interval: 60s
      successCondition: asInt(result) < 30
      provider:
        web:
          url: http://board.example:7000
          jsonPath: "{$.age}"
