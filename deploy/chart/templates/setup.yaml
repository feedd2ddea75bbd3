{{- /*
Under Argo CD and `helm template`, `lookup` finds nothing. This Job does in the cluster what the templates otherwise do:
it creates the first certificates.
*/}}
{{- $kept := include "holdfast.keptCertificate" . }}
{{- $runsTemporal := include "holdfast.runsTemporal" . }}
{{- if and (or $kept $runsTemporal) (include "holdfast.lacksLookup" .) }}
{{- $job := include "holdfast.setupJob" . }}
{{- $args := compact (list "setup" (print "--namespace=" .Release.Namespace) (and $runsTemporal "--temporal-certificates") (and $kept (print "--admission-certificate=" $job))) }}
{{- $rules := and $runsTemporal (include "holdfast.temporalCertificateRules" . | fromYamlArray) | default list }}
{{- $hook := include "holdfast.syncHook" . }}
{{- if $kept }}
  {{- $secrets := dict "apiGroups" (list "") "resources" (list "secrets") }}
  {{- $rules = append $rules (merge (dict "verbs" (list "create")) $secrets) }}
  {{- $rules = append $rules (merge (dict "verbs" (list "get") "resourceNames" (list $kept "holdfast-admission")) $secrets) }}
  {{- $webhooks := dict "apiGroups" (list "admissionregistration.k8s.io") "resources" (list "validatingwebhookconfigurations") "verbs" (list "get" "patch") "resourceNames" (list "holdfast") }}
  {{- include "holdfast.boundRole" (dict "root" . "name" "holdfast-setup" "account" "holdfast-setup" "rules" (list $webhooks) "annotations" $hook) }}
{{- end }}
{{- include "holdfast.commandJob" (dict "root" . "component" "setup" "job" $job "hook" $hook "args" $args "rules" $rules) }}
{{- end }}
