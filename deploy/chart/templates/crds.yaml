{{- /* A template, because Helm never upgrades what is in a chart's crds/ folder. */}}
{{- if and (include "holdfast.hasController" .) .Values.crds.install }}
{{ .Files.Get "generated/crds.yaml" }}
{{- end }}
