{{- if include "holdfast.hasController" . }}
{{ .Files.Get "generated/release-member-role.yaml" }}
{{- end }}
