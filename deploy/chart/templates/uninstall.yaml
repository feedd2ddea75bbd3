{{- /* Removes the finalizers after an uninstall. A controller that is still stopping has lost its role, and cannot add them again. */}}
{{- if include "holdfast.hasController" . }}
{{- $hook := "helm.sh/hook: post-delete\nhelm.sh/hook-delete-policy: before-hook-creation,hook-succeeded" }}
{{- /* A ClusterRole, also with `namespaces`: one of those may be gone, and another may have left the list with its finalizers. */}}
{{- $rules := (.Files.Get "generated/rules.yaml" | fromYaml).uninstall }}
{{- include "holdfast.boundRole" (dict "root" . "name" "holdfast-uninstall-finalizers" "account" "holdfast-uninstall" "rules" $rules "annotations" (print $hook "\nhelm.sh/hook-weight: '-1'")) }}
{{- $args := list "remove-finalizers" "--if-uninstalled" "--all-namespaces" }}
{{- $job := print "holdfast-uninstall-" (include "holdfast.inputsHash" .) }}
{{- include "holdfast.commandJob" (dict "root" . "component" "uninstall" "job" $job "hook" $hook "args" $args) }}
{{- end }}
