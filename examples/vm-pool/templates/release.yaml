apiVersion: holdfast.dev/v1alpha1
kind: Release
metadata:
  name: {{ .Release.Name }}
spec:
  version: {{ include "vm-pool.version" . | quote }}
  stages:
    - name: canary
      selector:
        matchLabels: { stage: canary }
      hook: { templateName: {{ .Release.Name }}-answers }
      onFailure: abort # returns the canary to its previous root disk
    {{- if gt (int .Values.replicas) 1 }}
    - name: rest
      maxConcurrent: 1
    {{- end }}
