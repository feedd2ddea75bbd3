{{- if and (include "holdfast.hasController" .) .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: holdfast
  {{- include "holdfast.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "holdfast.selector" "controller" | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{ port: 10251, protocol: TCP }]
      {{- with .Values.networkPolicy.metricsFrom }}
      from: {{ toJson . }}
      {{- end }}
  egress: {{ .Values.networkPolicy.egress | default (list dict) | toJson }}
{{- if include "holdfast.admissionPlugins" . }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: holdfast-admission
  {{- include "holdfast.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "holdfast.selector" "admission" | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{ port: 10251, protocol: TCP }]
      {{- with .Values.networkPolicy.metricsFrom }}
      from: {{ toJson . }}
      {{- end }}
    - ports: [{ port: 9443, protocol: TCP }]
      {{- with .Values.networkPolicy.admissionFrom }}
      from: {{ toJson . }}
      {{- end }}
  egress: {{ .Values.networkPolicy.egress | default (list dict) | toJson }}
{{- end }}
{{- if include "holdfast.hasDashboard" . }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: holdfast-dashboard
  {{- include "holdfast.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "holdfast.selector" "dashboard" | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{ port: 8080, protocol: TCP }]
      {{- with .Values.networkPolicy.dashboardFrom }}
      from: {{ toJson . }}
      {{- end }}
  egress: {{ .Values.networkPolicy.egress | default (list dict) | toJson }}
{{- end }}
{{- if not .Values.temporal.address }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: holdfast-temporal
  {{- include "holdfast.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "holdfast.temporalSelector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "holdfast.temporalSelector" . | nindent 14 }}
    - ports: [{ port: 7233, protocol: TCP }]
      from:
        - podSelector:
            matchLabels:
              {{- include "holdfast.selector" "controller" | nindent 14 }}
{{- end }}
{{- end }}
