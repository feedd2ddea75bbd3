{{- if and (include "holdfast.hasController" .) .Values.networkPolicy.enabled }}
{{- $egress := list dict }}
{{- with .Values.networkPolicy.egress }}
{{- $egress = . }}
{{- /* For spec.players and rcon. Every pod of a game workload has one of these labels. */}}
{{- range list "tkex.bkbcs.tencent.com/gamedeployment-instance-id" "gamestatefulset.kubernetes.io/pod-name" }}
{{- $games := dict "matchExpressions" (list (dict "key" . "operator" "Exists")) }}
{{- $egress = append $egress (dict "to" (list (dict "namespaceSelector" (dict) "podSelector" $games))) }}
{{- end }}
{{- end }}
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
  egress: {{ toJson $egress }}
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
  egress: {{ toJson $egress }}
{{- end }}
{{- if include "holdfast.hasAllocator" . }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: holdfast-allocator
  {{- include "holdfast.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "holdfast.selector" "allocator" | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{ port: 10251, protocol: TCP }]
      {{- with .Values.networkPolicy.metricsFrom }}
      from: {{ toJson . }}
      {{- end }}
    - ports: [{ port: 8443, protocol: TCP }]
      {{- with .Values.networkPolicy.allocatorFrom }}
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
