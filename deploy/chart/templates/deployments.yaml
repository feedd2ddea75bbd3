{{- if and (include "holdfast.hasController" .) (eq (include "holdfast.deploymentMode" .) "opt-in") }}
{{ .Files.Get "generated/unpause-policy.yaml" }}
{{- end }}
