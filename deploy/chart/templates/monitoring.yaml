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
{{- if .Values.serviceMonitor.enabled }}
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
