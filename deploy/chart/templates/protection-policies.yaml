{{- if include "holdfast.protectsPods" . }}
{{- range (.Files.Get "generated/protection-policies.yaml" | fromYaml).objects }}
{{- include "holdfast.confinedPolicy" (list $ .) }}
{{- end }}
{{- end }}
