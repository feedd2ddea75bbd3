apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: test
spec:
  args:
    - name: service-name
      value: test-gamedeployment-svc.default.svc.cluster.local
    - name: PodName
  metrics:
    - name: webtest
      count: 2
      interval: 60s
      failureLimit: 0
      successCondition: "asInt(result) < 30"
      provider:
        web:
          url: http://127.0.0.1:9091
          jsonPath: "{$.age}"
