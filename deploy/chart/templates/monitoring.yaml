{{- if include "holdfast.hasController" . }}
apiVersion: v1
kind: Service
metadata:
  name: holdfast-metrics
  {{- include "holdfast.metadata" . | nindent 2 }}
    {{- include "holdfast.selector" "controller" | nindent 4 }}
spec:
  # The metrics of an unready controller show why it is unready.
  publishNotReadyAddresses: true
  selector:
    {{- include "holdfast.selector" "controller" | nindent 4 }}
  ports:
    - { name: metrics, port: 10251, targetPort: metrics }
---
{{ .Files.Get "generated/metrics-reader-role.yaml" }}
{{- if .Values.serviceMonitor.enabled }}
---
# An account of its own, because Prometheus' token can do more, and many operators forbid a ServiceMonitor to use it.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: holdfast-metrics-reader
  {{- include "holdfast.metadata" . | nindent 2 }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata:
  name: holdfast-metrics-reader
  annotations: { kubernetes.io/service-account.name: holdfast-metrics-reader }
  {{- include "holdfast.metadata" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: holdfast-metrics-reader
  labels: {{ include "holdfast.labels" . | fromYaml | toJson }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: holdfast-metrics-reader }
subjects:
  - { kind: ServiceAccount, name: holdfast-metrics-reader, namespace: {{ quote .Release.Namespace }} }
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: holdfast
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ merge (dict) (.Values.serviceMonitor.labels | default dict) (include "holdfast.labels" . | fromYaml) | toJson }}
spec:
  selector:
    # The Services of the controllers, the admission server and the allocator.
    matchLabels:
      app.kubernetes.io/name: holdfast
    matchExpressions:
      - { key: app.kubernetes.io/component, operator: In, values: [controller, admission, allocator] }
  endpoints:
    - port: metrics
      interval: {{ .Values.serviceMonitor.interval }}
      scheme: https
      # Each process signs its own certificate.
      tlsConfig: { insecureSkipVerify: true }
      authorization:
        credentials: { name: holdfast-metrics-reader, key: token }
      # Keeps the workload's namespace in the `namespace` label.
      honorLabels: true
{{- end }}
{{- if .Values.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: holdfast
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ merge (dict) (.Values.prometheusRule.labels | default dict) (include "holdfast.labels" . | fromYaml) | toJson }}
spec:
  {{- .Files.Get "alerts.yaml" | nindent 2 }}
{{- end }}
{{- if (.Values.grafanaDashboard).enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: holdfast-grafana-dashboard
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ merge (dict) (.Values.grafanaDashboard.labels | default dict) (dict "grafana_dashboard" "1") (include "holdfast.labels" . | fromYaml) | toJson }}
data:
  # The sidecar writes the keys of all ConfigMaps into one folder.
  holdfast.json: |
    {{- .Files.Get "grafana-dashboard.json" | trim | nindent 4 }}
{{- end }}
{{- end }}
