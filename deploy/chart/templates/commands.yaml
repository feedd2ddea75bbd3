{{- if include "holdfast.hasController" . }}
{{ .Files.Get "generated/command-policy.yaml" }}
---
{{ .Files.Get "generated/release-policy.yaml" }}
---
{{ .Files.Get "generated/canary-policy.yaml" }}
{{- range (.Files.Get "generated/annotation-policy.yaml" | fromYaml).objects }}
{{- range .spec.matchConditions }}
{{- if ne .name "not-controlled" }}
{{- else if eq (include "holdfast.deploymentMode" $) "none" }}
{{- $_ := set . "expression" "true" }}
{{- else if $.Values.namespaces }}
{{- $_ := set . "expression" (printf "%s || !(request.namespace in %s)" .expression (toJson $.Values.namespaces)) }}
{{- end }}
{{- end }}
---
{{ toYaml . }}
{{- end }}
---
{{ .Files.Get "generated/notifier-policy.yaml" }}
---
{{ .Files.Get "generated/players-policy.yaml" }}
---
{{ .Files.Get "generated/host-port-policy.yaml" }}
---
{{ .Files.Get "generated/service-policy.yaml" }}
---
{{ .Files.Get "generated/template-fields-policy.yaml" }}
---
{{ .Files.Get "generated/claim-policy.yaml" }}
{{- /* That file ends with the rules of holdfast-claimant. */}}
{{- if include "holdfast.hasAllocationApi" . }}
  - {{ include "holdfast.allocateRule" . }}
  - {{ include "holdfast.readGameServersRule" . }}
{{- end }}
---
{{ .Files.Get "generated/agones-sdk.yaml" }}
{{- end }}
