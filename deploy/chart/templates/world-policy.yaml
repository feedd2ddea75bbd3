{{- if include "holdfast.protectsPods" . }}
{{- range (.Files.Get "generated/world-policy.yaml" | fromYaml).objects }}
{{- include "holdfast.confinedPolicy" (list $ .) }}
{{- end }}
{{- end }}
