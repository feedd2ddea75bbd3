# The canary must answer three times with the status 200.
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: {{ .Release.Name }}-answers
spec:
  metrics:
    - name: answers
      interval: 5s
      count: 3
      provider:
        web:
          url: http://{{ .Release.Name }}-canary.{{ .Release.Namespace }}.svc:{{ int .Values.port }}{{ .Values.path }}
          expectedStatuses: [200]
