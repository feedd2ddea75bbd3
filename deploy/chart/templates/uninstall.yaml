{{- /* Removes the finalizers after an uninstall. A controller that is still stopping has lost its role, and cannot add them again. */}}
{{- if include "holdfast.hasController" . }}
{{- $hook := "helm.sh/hook: post-delete\nhelm.sh/hook-delete-policy: before-hook-creation,hook-succeeded" }}
{{- $rules := (.Files.Get "generated/rules.yaml" | fromYaml).uninstall }}
{{- include "holdfast.grant" (dict "root" . "name" "holdfast-uninstall-finalizers" "account" "holdfast-uninstall" "rules" $rules "annotations" (print $hook "\nhelm.sh/hook-weight: '-1'")) }}
{{- $listed := include "holdfast.namespaces" . }}
{{- $args := list "remove-finalizers" "--if-uninstalled" (empty $listed | ternary "--all-namespaces" (print "--namespace=" $listed)) }}
{{- $job := print "holdfast-uninstall-" (include "holdfast.inputsHash" .) }}
{{- include "holdfast.commandJob" (dict "root" . "component" "uninstall" "job" $job "hook" $hook "args" $args) }}
{{- end }}
