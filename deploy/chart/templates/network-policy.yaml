{{- /* The policies of the Jobs, the Argo CD watcher and the node agent are beside those. */}}
{{- if include "holdfast.hasController" . }}
{{- $values := .Values.networkPolicy }}
{{- $temporalKind := include "holdfast.temporalKind" . }}
{{- $temporal := eq $temporalKind "trial" | ternary "temporal" "temporal-server" }}
{{- $temporalPeers := list (include "holdfast.peer" $temporal | fromJson) }}
{{- $metrics := list 10251 $values.metricsFrom }}

{{- /* For spec.players and rcon. Every pod of a game workload or a PlayerGuard has one of these labels. */}}
{{- $toGames := list }}
{{- range list "tkex.bkbcs.tencent.com/gamedeployment-instance-id" "gamestatefulset.kubernetes.io/pod-name" "holdfast.dev/guard" }}
  {{- $games := dict "matchExpressions" (list (dict "key" . "operator" "Exists")) }}
  {{- $toGames = append $toGames (dict "to" (list (dict "namespaceSelector" (dict) "podSelector" $games))) }}
{{- end }}

{{- $to := $toGames }}
{{- if ne $temporalKind "external" }}
  {{- $to = append $to (dict "to" $temporalPeers "ports" (list (dict "port" 7233 "protocol" "TCP"))) }}
{{- end }}
{{- $webhooks := list (include "holdfast.admissionPort" .) $values.admissionFrom }}
{{- /* During an upgrade from 0.9.0, the old pods listen on its default port. */}}
{{- $oldPort := and (not (.Values.admission).port) (ne (first $webhooks) "9443") (list 9443 $values.admissionFrom) }}
{{- $isInController := include "holdfast.admissionIsInController" . }}
{{- include "holdfast.networkPolicy" (dict "root" . "name" "holdfast" "component" "controller" "ports" (compact (list $metrics (and $isInController $webhooks) (and $isInController $oldPort))) "to" $to) }}

{{- if and (include "holdfast.admissionPlugins" .) (not $isInController) }}
  {{- $ports := list (list (include "holdfast.admissionMetricsPort" .) $values.metricsFrom) $webhooks $oldPort | compact }}
  {{- include "holdfast.networkPolicy" (dict "root" . "name" "holdfast-admission" "component" "admission" "ports" $ports "to" $toGames) }}
{{- end }}

{{- if include "holdfast.hasAllocator" . }}
  {{- $ports := list $metrics (list 8443 $values.allocatorFrom) }}
  {{- if include "holdfast.hasAllocationApi" . }}
    {{- $ports = concat $ports (list (list (include "holdfast.allocationApiPort" .) $values.admissionFrom) $oldPort) | compact }}
  {{- end }}
  {{- include "holdfast.networkPolicy" (dict "root" . "name" "holdfast-allocator" "component" "allocator" "ports" $ports) }}
{{- end }}

{{- if include "holdfast.hasDashboard" . }}
  {{- $ports := list (list 8080 $values.dashboardFrom) }}
  {{- include "holdfast.networkPolicy" (dict "root" . "name" "holdfast-dashboard" "component" "dashboard" "ports" $ports) }}
{{- end }}

{{- if ne $temporalKind "external" }}
  {{- $ports := list (list 7233 (list (include "holdfast.peer" "controller" | fromJson))) }}
  {{- $policy := dict "root" . "name" "holdfast-temporal" "component" $temporal "ingress" (list (dict "from" $temporalPeers)) "ports" $ports }}
  {{- /* Only the Secret has the database's address. */}}
  {{- if eq $temporalKind "postgres" }}
    {{- $_ := set $policy "egress" (list dict) }}
  {{- end }}
  {{- include "holdfast.networkPolicy" $policy }}
{{- end }}
{{- end }}
