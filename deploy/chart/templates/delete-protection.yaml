{{- if .Values.deleteProtection }}
{{ .Files.Get "generated/delete-protection.yaml" }}
{{- end }}
