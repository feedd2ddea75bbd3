{{- if include "holdfast.hasController" . }}
{{- range (.Files.Get "generated/backup-policies.yaml" | fromYaml).objects }}
{{- include "holdfast.confinedPolicy" (list $ .) }}
{{- end }}
{{- if not (.Values.vm).enabled }}
{{- /* vm.yaml has the same objects, and keeps them after an uninstall. */}}
---
{{ .Files.Get "generated/agents.yaml" }}
{{- end }}
{{- end }}
