apiVersion: tkex.tencent.com/v1alpha1
kind: HookRun
metadata:
  name: test-gamedeployment-67864c6f65-4-test
spec:
  metrics:
    - name: webtest
      provider:
        web:
          jsonPath: "{$.age}"
          url: http://127.0.0.1:9091
      successCondition: asInt(result) < 30
  terminate: true
status:
  metricResults:
    - count: 1
      failed: 1
      measurements:
        - finishedAt: "2020-11-09T10:08:49Z"
          phase: Failed
          startedAt: "2020-11-09T10:08:49Z"
          value: "32"
      name: webtest
      phase: Failed
  phase: Failed
  startedAt: "2020-11-09T10:08:49Z"
