{{/* Defaults are repeated in the templates, because `helm upgrade --reuse-values` ignores those that a newer chart adds. */}}

{{/* Not empty if evictions and deletions of servers wait. */}}
{{- define "holdfast.protectsPods" -}}
{{- if and (include "holdfast.hasController" .) (dig "podRemoval" "enabled" true (.Values.admission | default dict)) }}true{{ end }}
{{- end }}

{{/* The enabled plugins, comma-separated. Empty if the admission server is off. A value can only add to the list. */}}
{{- define "holdfast.admissionPlugins" -}}
{{- $names := list }}
{{- if include "holdfast.protectsPods" . }}
  {{- $names = append $names "pod-removal" }}
  {{- if .Values.podDisruptionBudget.enabled }}
    {{- $names = append $names "last-replica" }}
  {{- end }}
{{- end }}
{{- if and (include "holdfast.hasController" .) (.Values.admission).enabled }}
  {{- if dig "hookTemplates" "enabled" true .Values.admission }}
    {{- $names = append $names "hook-templates" }}
  {{- end }}
  {{- if ne (include "holdfast.deploymentMode" .) "none" }}
    {{- $names = append $names "canary-annotation" }}
  {{- end }}
{{- end }}
{{- join "," $names }}
{{- end }}

{{/* Not empty if the controller serves the webhooks, which saves the memory of a second process. */}}
{{- define "holdfast.admissionIsInController" -}}
{{- if and .Values.singleNode (include "holdfast.admissionPlugins" .) }}true{{ end }}
{{- end }}

{{/* The flags of the plugins, for whichever process serves them. */}}
{{- define "holdfast.admissionArgs" -}}
- --admission-plugins={{ include "holdfast.admissionPlugins" . }}
{{- if include "holdfast.protectsPods" . }}
- --leader-election-namespace={{ .Release.Namespace }}
{{- end }}
{{- if (.Values.admission).enabled }}
- --admission-trust-requests
{{- end }}
{{- with ((.Values.admission).podRemoval).resultSeconds }}
- --admission-result-seconds={{ . }}
{{- end }}
{{- end }}

{{/* Fields common to all webhooks. Takes root, path and caBundle, and optionally namespaceSelector and failsOpen. */}}
{{- define "holdfast.webhook" -}}
{{- $admission := .root.Values.admission | default dict -}}
{{- $isLock := and (eq .path "pod-removal") (not .failsOpen) -}}
admissionReviewVersions: [v1]
failurePolicy: {{ $isLock | ternary "Fail" "Ignore" }}
{{- /* A timeout on a busy node would fail a drain. */}}
timeoutSeconds: {{ $isLock | ternary 25 10 }}
{{- $default := dict "matchExpressions" (list (dict "key" "kubernetes.io/metadata.name" "operator" "NotIn" "values" (list "kube-system"))) }}
namespaceSelector:
  {{- with .namespaceSelector }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  {{- include "holdfast.confineSelector" (list .root ($admission.namespaceSelector | default $default)) | nindent 2 }}
  {{- end }}
clientConfig:
  service: { name: holdfast-admission, namespace: {{ quote .root.Release.Namespace }}, path: /{{ .path }} }
  {{- with .caBundle }}
  caBundle: {{ quote . }}
  {{- end }}
{{- end }}

{{/* The Secret that the Job of setup.yaml creates. Empty if there is no such Job. */}}
{{- define "holdfast.keptCertificate" -}}
{{- if and (include "holdfast.admissionPlugins" .) (not ((.Values.admission).tls).secretName) (include "holdfast.lacksLookup" .) -}}
holdfast-admission-kept
{{- end }}
{{- end }}

{{/* The Secret with the certificate that the chart generates. Empty if the user supplies one, or without the server. */}}
{{- define "holdfast.generatedCertificate" -}}
{{- if and (include "holdfast.admissionPlugins" .) (not ((.Values.admission).tls).secretName) -}}
{{ include "holdfast.keptCertificate" . | default "holdfast-admission" }}
{{- end }}
{{- end }}

{{- define "holdfast.setupJob" -}}
holdfast-setup-{{ include "holdfast.inputsHash" . }}
{{- end }}

{{/*
The firewall of a private GKE cluster lets the API server reach only 443 and 10250. But the kubelet has 10250 on a node's
network, which every pod shares on EKS Fargate. Only EKS serves the API group below.
*/}}
{{- define "holdfast.admissionPort" -}}
{{- $mayMeetKubelet := or (.Values.admission).hostNetwork (.Capabilities.APIVersions.Has "vpcresources.k8s.aws/v1beta1") -}}
{{ (.Values.admission).port | default (ternary 9443 10250 $mayMeetKubelet) | int }}
{{- end }}

{{/* On a node's network either port may be taken, so admission.port moves both. */}}
{{- define "holdfast.admissionMetricsPort" -}}
{{ if (.Values.admission).hostNetwork }}{{ include "holdfast.admissionPort" . | add1 }}{{ else }}10251{{ end }}
{{- end }}

{{/*
Two, so that one answers while the other is replaced. But only one fits on a node's network, and a second that stays
Pending would block every update. Without `lookup`, only `replicas: 1` tells of a cluster with one node.
*/}}
{{- define "holdfast.admissionReplicas" -}}
{{- if not (.Values.admission).hostNetwork }}2
{{- else if eq (int .Values.replicas) 1 }}1
{{- else if include "holdfast.lacksLookup" . }}2
{{- else }}{{ include "holdfast.admissionNodeCount" . | min 2 | max 1 }}
{{- end }}
{{- end }}

{{/*
How many nodes match nodeSelector and have only tolerated taints. A cordon or a node's condition usually passes, and
nothing would bring a replica back afterwards. So such a node still counts if there are two replicas already.
*/}}
{{- define "holdfast.admissionNodeCount" -}}
{{- $current := (lookup "apps/v1" "Deployment" .Release.Namespace "holdfast-admission").spec | default dict }}
{{- $hasTwo := and (($current.template).spec).hostNetwork (ge (int $current.replicas) 2) }}
{{- $count := 0 }}
{{- range $node := (lookup "v1" "Node" "" "").items }}
  {{- $fits := or $hasTwo (not ($node.spec).unschedulable) }}
  {{- range $key, $value := $.Values.nodeSelector }}
    {{- $fits = and $fits (eq (dig "metadata" "labels" $key nil $node) $value) }}
  {{- end }}
  {{- range $taint := ($node.spec).taints }}
    {{- $passes := or (eq .effect "PreferNoSchedule") (and $hasTwo (hasPrefix "node.kubernetes.io/" .key)) }}
    {{- range $.Values.tolerations }}
      {{- $hasValue := or (eq .operator "Exists") (eq (.value | default "") ($taint.value | default "")) }}
      {{- $passes = or $passes (and $hasValue (eq (.key | default $taint.key) $taint.key) (eq (.effect | default $taint.effect) $taint.effect)) }}
    {{- end }}
    {{- $fits = and $fits $passes }}
  {{- end }}
  {{- if $fits }}{{ $count = add1 $count }}{{ end }}
{{- end }}
{{- $count }}
{{- end }}

{{- define "holdfast.podRemovalRules" -}}
- { apiGroups: [""], resources: [namespaces, nodes], verbs: [get] }
# The patch retires an unclaimed pod of a fleet before its removal.
- { apiGroups: [""], resources: [pods], verbs: [get, patch] }
# For a guarded pod: its guard, whether its owner wants it gone, and whether its replacement runs on its volume.
- { apiGroups: [holdfast.dev], resources: [playerguards], verbs: [get, list, watch] }
- { apiGroups: [apiextensions.k8s.io], resources: [customresourcedefinitions], verbs: [get], resourceNames: [playerguards.holdfast.dev] }
- { apiGroups: [apps], resources: [deployments, replicasets, statefulsets], verbs: [get] }
- { apiGroups: [""], resources: [pods], verbs: [list] }
# It records the stop of a guarded world before it allows that world's update.
- { apiGroups: [holdfast.dev], resources: [playerguards/status], verbs: [update] }
# To tell a drain which worlds stay on its node.
- { apiGroups: [""], resources: [persistentvolumeclaims, persistentvolumes], verbs: [get] }
# It repeats the removal of a guarded world with a longer grace period.
- { apiGroups: [""], resources: [pods], verbs: [delete] }
- { apiGroups: [""], resources: [pods/eviction], verbs: [create] }
- { apiGroups: [tkex.tencent.com], resources: [gamedeployments, gamestatefulsets, hooktemplates], verbs: [get] }
- { apiGroups: [tkex.tencent.com], resources: [hookruns], verbs: [get, create, delete] }
{{- if .Values.hookSecrets }}
# For the password of a query in spec.players.
- { apiGroups: [""], resources: [secrets], verbs: [get] }
{{- end }}
{{- if (.Values.vm).enabled }}
# It deletes the pod of a stopped VM that a user's budget would keep on a drained node.
- { apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list] }
{{- end }}
# A revision records the query that its pods answer.
- { apiGroups: [apps], resources: [controllerrevisions], verbs: [get] }
{{- end }}
