# Runs once the realms of a stage are updated. All three measurements must succeed.
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: logins-work
spec:
  args:
    - name: StageName
  metrics:
    - name: failed-logins
      interval: 1s
      count: 3
      successCondition: asFloat(result) < 5
      provider:
        web:
          url: http://realm-admin.example:8080/logins/{{ args.StageName }}
          jsonPath: "{$.failedPercent}"
