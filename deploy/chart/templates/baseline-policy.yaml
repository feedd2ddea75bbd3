{{- /* No value turns this off, because a lost value would open namespaces. It affects only those that have its label. */}}
{{- if include "holdfast.hasController" . }}
{{ .Files.Get "generated/baseline-policy.yaml" }}
{{- end }}
