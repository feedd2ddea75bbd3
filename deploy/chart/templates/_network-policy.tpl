{{/*
A NetworkPolicy for both directions. Takes root, name and component, and optionally:
- namespace and labels, for pods that are no component in the release's namespace;
- ports, a list of pairs of a TCP port and its peers, where no peers means all, and more ingress rules;
- egress, in place of networkPolicy.egress, and `to`, the rules that the pods need beyond that;
- annotations, in YAML.
*/}}
{{- define "holdfast.networkPolicy" -}}
{{- if .root.Values.networkPolicy.enabled }}
{{- $ingress := .ingress | default list }}
{{- range .ports }}
  {{- $rule := dict "ports" (list (dict "port" (first . | int) "protocol" "TCP")) }}
  {{- with last . }}
    {{- $_ := set $rule "from" . }}
  {{- end }}
  {{- $ingress = append $ingress $rule }}
{{- end }}
{{- $egress := list dict }}
{{- with .egress | default .root.Values.networkPolicy.egress }}
  {{- $egress = concat . ($.to | default list) }}
{{- end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .name }}
  namespace: {{ .namespace | default .root.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" .root | nindent 4 }}
  {{- with .annotations }}
  annotations:
    {{- . | nindent 4 }}
  {{- end }}
spec:
  podSelector:
    matchLabels: {{ .labels | default (include "holdfast.selector" .component | fromYaml) | toJson }}
  policyTypes: [Ingress, Egress]
  {{- with $ingress }}
  ingress: {{ toJson . }}
  {{- end }}
  egress: {{ toJson $egress }}
{{- end }}
{{- end }}

{{/* A NetworkPolicy peer, as JSON. Takes the component's name. */}}
{{- define "holdfast.peer" -}}
{{ dict "podSelector" (dict "matchLabels" (include "holdfast.selector" . | fromYaml)) | toJson }}
{{- end }}
