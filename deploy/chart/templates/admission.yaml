{{- $plugins := include "holdfast.admissionPlugins" . }}
{{- if $plugins }}
apiVersion: v1
kind: Service
metadata:
  name: holdfast-admission
  {{- include "holdfast.metadata" . | nindent 2 }}
spec:
  selector:
    {{- include "holdfast.selector" "controller" | nindent 4 }}
  ports:
    - { name: https, port: 443, targetPort: admission }
{{- end }}
{{- if contains "pod-removal" $plugins }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: holdfast-admission
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
rules:
  # To see whether a pod's namespace is being deleted.
  - { apiGroups: [""], resources: [namespaces], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: holdfast-admission
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: holdfast-admission }
subjects:
  - { kind: ServiceAccount, name: holdfast, namespace: {{ quote .Release.Namespace }} }
{{- end }}
