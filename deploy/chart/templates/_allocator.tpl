{{/* Defaults are repeated in the templates, because `helm upgrade --reuse-values` ignores those that a newer chart adds. */}}

{{- define "holdfast.hasAllocator" -}}
{{- if and (include "holdfast.hasController" .) (.Values.allocator).namespaces }}true{{ end }}
{{- end }}

{{/* Takes the root and `tls` or `clientAuth`. Not empty if that is on. */}}
{{- define "holdfast.allocatorUses" -}}
{{- if dig (last .) "enabled" true (first .).Values.allocator }}true{{ end }}
{{- end }}

{{/*
The names in the server's certificate, comma-separated. Empty if the allocator needs none of Holdfast's certificates.
The controller issues them, so they are in no manifest, and neither a rollback nor a render without `lookup` changes them.
*/}}
{{- define "holdfast.allocatorHosts" -}}
{{- if and (include "holdfast.hasAllocator" .) (include "holdfast.allocatorUses" (list . "tls")) }}
  {{- $allocator := .Values.allocator }}
  {{- $trustsOwnCa := and (include "holdfast.allocatorUses" (list . "clientAuth")) (not ($allocator.clientAuth).secretName) }}
  {{- if or $trustsOwnCa (not ($allocator.tls).secretName) }}
    {{- $service := printf "holdfast-allocator.%s" .Release.Namespace }}
    {{- /* The last two are for `kubectl port-forward`. */}}
    {{- $hosts := list "holdfast-allocator" $service (printf "%s.svc" $service) (printf "%s.svc.cluster.local" $service) "localhost" "127.0.0.1" }}
    {{- concat $hosts (($allocator.tls).extraHosts | default list) | uniq | join "," }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "holdfast.hasAllocationApi" -}}
{{- if and (include "holdfast.hasAllocator" .) .Values.allocator.kubernetesApi }}true{{ end }}
{{- end }}

{{/* The control plane reaches pods on the admission server's port, even behind a firewall. Matchmakers have 8443. */}}
{{- define "holdfast.allocationApiPort" -}}
{{- $port := include "holdfast.admissionPort" . }}
{{- has $port (list "8443" "10251") | ternary "9443" $port }}
{{- end }}

{{/* Only for a cluster in which Holdfast serves that kind. Elsewhere it would give away the servers of Agones. */}}
{{- define "holdfast.allocateRule" -}}
{ apiGroups: [allocation.agones.dev], resources: [gameserverallocations], verbs: [create] }
{{- end }}

{{- define "holdfast.readGameServersRule" -}}
{ apiGroups: [agones.dev], resources: [gameservers], verbs: [get, list, watch] }
{{- end }}
