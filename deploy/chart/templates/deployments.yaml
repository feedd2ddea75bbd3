{{- $mode := include "holdfast.deploymentMode" . }}
{{- if and (include "holdfast.hasController" .) (ne $mode "none") }}
{{- $policies := .Files.Get "generated/deployment-policies.yaml" | fromYaml }}
{{- range concat (eq $mode "opt-in" | ternary $policies.optIn list) $policies.bothModes }}
{{- range .spec.matchConditions }}
{{- if and (eq .name "native-controller") $.Values.deployments.nativeControllerUsers }}
{{- $_ := set . "expression" (printf "request.userInfo.username in %s" (toJson $.Values.deployments.nativeControllerUsers)) }}
{{- end }}
{{- end }}
{{- include "holdfast.confinedPolicy" (list $ .) }}
{{- end }}
{{- end }}
