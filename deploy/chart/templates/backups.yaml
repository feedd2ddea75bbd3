{{- if include "holdfast.hasController" . }}
{{- $policies := .Files.Get "generated/backup-policies.yaml" | fromYaml }}
{{- range $policies.lock }}
{{- include "holdfast.confinedPolicy" (list $ .) }}
{{- end }}
{{- range $policies.authors }}
---
{{ toYaml . }}
{{- end }}
{{- if not (.Values.vm).enabled }}
{{- /* vm.yaml has the same objects, and keeps them after an uninstall. */}}
---
{{ .Files.Get "generated/agents.yaml" }}
{{- end }}
{{- end }}
