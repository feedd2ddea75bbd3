{{- if include "holdfast.hasController" . }}
{{- $accounts := list }}
{{- range list "holdfast" "holdfast-admission" }}
  {{- $accounts = append $accounts (printf "system:serviceaccount:%s:%s" $.Release.Namespace .) }}
{{- end }}
{{- $hookKinds := list }}
{{- range .Values.hookKinds }}
  {{- $parts := splitList "=" . | first | splitList "." }}
  {{- $hookKinds = append $hookKinds (printf "%s/%s" (rest (rest $parts) | join ".") (first $parts)) }}
{{- end }}
{{- $generated := .Files.Get "generated/controller-policy.yaml" | fromYaml }}
{{- /* In place of the native controller, Holdfast also runs the Deployments of kube-system. */}}
{{- $servesSystem := or (has "kube-system" (append (.Values.namespaces | default list) .Release.Namespace)) (eq (include "holdfast.deploymentMode" .) "replace") }}
{{- range concat $generated.ownKeys ($servesSystem | ternary list $generated.systemNamespace) }}
  {{- range concat (.spec.matchConditions | default list) (.spec.validations | default list) }}
    {{- $_ := set . "expression" (.expression | replace "ACCOUNTS" (toJson $accounts) | replace "HOOK_KINDS" (toJson $hookKinds) | replace "OWN_NAMESPACE" (toJson $.Release.Namespace)) }}
  {{- end }}
---
{{ toYaml . }}
{{- end }}
{{- end }}
