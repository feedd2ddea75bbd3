{{- if include "holdfast.hasController" . }}
{{ .Files.Get "generated/command-policy.yaml" }}
---
{{ .Files.Get "generated/release-policy.yaml" }}
---
{{ .Files.Get "generated/canary-policy.yaml" }}
---
{{ .Files.Get "generated/notifier-policy.yaml" }}
---
{{ .Files.Get "generated/players-policy.yaml" }}
---
{{ .Files.Get "generated/host-port-policy.yaml" }}
---
{{ .Files.Get "generated/template-fields-policy.yaml" }}
---
{{ .Files.Get "generated/claim-policy.yaml" }}
{{- /* That file ends with the rules of holdfast-claimant. */}}
{{- if include "holdfast.hasAllocationApi" . }}
  - {{ include "holdfast.allocateRule" . }}
{{- end }}
---
{{ .Files.Get "generated/agones-sdk.yaml" }}
{{- end }}
