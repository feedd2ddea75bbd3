{{- /* Removes the finalizers after an uninstall. A controller that is still stopping has lost its role, and cannot add them again. */}}
{{- if include "holdfast.hasController" . }}
{{- $hook := "helm.sh/hook: post-delete\nhelm.sh/hook-delete-policy: before-hook-creation,hook-succeeded" }}
{{- /* Helm grants a ClusterRole for this moment, because a listed namespace may be gone. Without Helm the grant would stay, so it is limited to the list. */}}
{{- $listed := and (include "holdfast.lacksLookup" .) (include "holdfast.namespaces" .) }}
{{- $rules := (.Files.Get "generated/rules.yaml" | fromYaml).uninstall }}
{{- include (empty $listed | ternary "holdfast.boundRole" "holdfast.grant") (dict "root" . "name" "holdfast-uninstall-finalizers" "account" "holdfast-uninstall" "rules" $rules "annotations" (print $hook "\nhelm.sh/hook-weight: '-1'")) }}
{{- $args := list "remove-finalizers" "--if-uninstalled" (empty $listed | ternary "--all-namespaces" (print "--namespace=" $listed)) }}
{{- $job := print "holdfast-uninstall-" (include "holdfast.inputsHash" .) }}
{{- include "holdfast.commandJob" (dict "root" . "component" "uninstall" "job" $job "hook" $hook "args" $args) }}
{{- end }}
