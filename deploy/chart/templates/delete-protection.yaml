{{- if and (include "holdfast.hasController" .) .Values.deleteProtection }}
{{ .Files.Get "generated/delete-protection.yaml" }}
{{- end }}
