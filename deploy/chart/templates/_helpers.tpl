{{/*
Objects have fixed names, the same as `holdfast install` gives them. Two installations would manage the same pods,
and fixed names make Helm reject the second one.
*/}}

{{/* Takes the component's name. */}}
{{- define "holdfast.selector" -}}
app.kubernetes.io/name: holdfast
app.kubernetes.io/component: {{ . }}
{{- end }}

{{- define "holdfast.labels" -}}
app.kubernetes.io/part-of: holdfast
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The metadata of a namespaced object, after its name. It ends inside `labels`. */}}
{{- define "holdfast.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "holdfast.labels" . | nindent 2 }}
{{- end }}

{{/* Empty in a member cluster, which only runs VMs. The parentheses allow `vm` to be absent: see vm.yaml. */}}
{{- define "holdfast.hasController" -}}
{{- if not (.Values.vm).member }}true{{ end }}
{{- end }}

{{- define "holdfast.hasDashboard" -}}
{{- if and (include "holdfast.hasController" .) (.Values.dashboard).enabled }}true{{ end }}
{{- end }}

{{- define "holdfast.deploymentMode" -}}
{{ (.Values.deployments).mode | default "none" }}
{{- end }}

{{/* The controller cannot roll out its own Deployment. */}}
{{- define "holdfast.controllerKind" -}}
{{ eq (include "holdfast.deploymentMode" .) "replace" | ternary "StatefulSet" "Deployment" }}
{{- end }}

{{/* The Deployment or StatefulSet of the controller that runs now, as JSON. Empty if there is none, or without `lookup`. */}}
{{- define "holdfast.installedController" -}}
{{ or (lookup "apps/v1" "Deployment" .Release.Namespace "holdfast") (lookup "apps/v1" "StatefulSet" .Release.Namespace "holdfast") | toJson }}
{{- end }}

{{/* Takes the values of an image. */}}
{{- define "holdfast.image" -}}
{{ ternary (printf "%s:%s" .repository .tag) (printf "%s@%s" .repository .digest) (empty .digest) }}
{{- end }}

{{/* Fields common to all containers. Takes the values of an image. */}}
{{- define "holdfast.container" -}}
image: {{ include "holdfast.image" . | quote }}
imagePullPolicy: {{ .pullPolicy }}
{{ include "holdfast.restrictedContainer" . }}
{{- end }}

{{- define "holdfast.restrictedContainer" -}}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* The metadata of every pod, as JSON. Takes the root and the pod's own metadata, which wins over `allPods`. */}}
{{- define "holdfast.podMetadata" -}}
{{- $all := (first .).Values.allPods | default dict }}
{{- $metadata := dict "labels" (merge (dict) (last .).labels ($all.labels | default dict)) }}
{{- with include "holdfast.mergeAnnotations" (list (last .).annotations $all.annotations) | fromJson }}
  {{- $_ := set $metadata "annotations" . }}
{{- end }}
{{- toJson $metadata }}
{{- end }}

{{/* The same, with podLabels and podAnnotations. Takes the root, the component's name, and optionally more metadata. */}}
{{- define "holdfast.componentMetadata" -}}
{{- $values := (first .).Values }}
{{- $own := slice . 2 | first | default dict }}
{{- $labels := merge (include "holdfast.selector" (index . 1) | fromYaml) ($own.labels | default dict) ($values.podLabels | default dict) }}
{{- $annotations := include "holdfast.mergeAnnotations" (list $own.annotations $values.podAnnotations) | fromJson }}
{{- include "holdfast.podMetadata" (list (first .) (dict "labels" $labels "annotations" $annotations)) }}
{{- end }}

{{/* The resources of every container, as JSON. Takes the root and the container's own, which win over `allPods`. */}}
{{- define "holdfast.resources" -}}
{{- $resources := last . | default dict | deepCopy }}
{{- with ((first .).Values.allPods).limits }}
  {{- $_ := set $resources "limits" (merge (dict) ($resources.limits | default dict) .) }}
{{- end }}
{{- range $name, $minimum := ((first .).Values.allPods).minRequests }}
  {{- $_ := set $resources "requests" (merge (dict) ($resources.requests | default dict) (pick ($resources.limits | default dict) $name) (dict $name $minimum)) }}
  {{- range $amounts := list $resources.requests ($resources.limits | default dict) }}
    {{- if and (hasKey $amounts $name) (lt (include "holdfast.quantity" (get $amounts $name) | float64) (include "holdfast.quantity" $minimum | float64)) }}
      {{- $_ := set $amounts $name $minimum }}
    {{- end }}
  {{- end }}
{{- end }}
{{- toJson $resources }}
{{- end }}

{{/* A Kubernetes quantity as a number. */}}
{{- define "holdfast.quantity" -}}
{{- $factors := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 0x400 "Mi" 0x100000 "Gi" 0x40000000 "Ti" 0x10000000000 }}
{{- $suffix := regexFind "[A-Za-z]*$" (toString .) }}
{{- mulf (toString . | trimSuffix $suffix) (get $factors $suffix | default 1e15) }}
{{- end }}

{{/* Takes the root, a request of CPU and of memory, and optionally a limit of memory. */}}
{{- define "holdfast.fixedResources" -}}
{{- $resources := dict "requests" (dict "cpu" (index . 1) "memory" (index . 2)) }}
{{- range slice . 3 }}
  {{- $_ := set $resources "limits" (dict "memory" .) }}
{{- end }}
{{- include "holdfast.resources" (list (first .) $resources) }}
{{- end }}

{{/* Fields common to all pods. Service links are off because they would set HOLDFAST_* and TEMPORAL_* variables. */}}
{{- define "holdfast.pod" -}}
{{- $context := .Values.podSecurityContext | default dict }}
{{- $ids := list $context.runAsUser $context.runAsGroup $context.fsGroup | toJson }}
{{- /* OpenShift assigns IDs from the namespace's range, and refuses the chart's defaults. */}}
{{- if and (.Capabilities.APIVersions.Has "security.openshift.io/v1") (eq $ids "[1000,1000,1000]") }}
  {{- $context = omit $context "runAsUser" "runAsGroup" "fsGroup" }}
{{- end -}}
enableServiceLinks: false
securityContext: {{ toJson $context }}
{{- range $field, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* Not empty if the connection to Temporal uses TLS. */}}
{{- define "holdfast.usesTls" -}}
{{- with .Values.temporal }}
{{- if or .tls.enabled .tls.serverName .tls.ca.secretName .tls.clientCertificate.secretName .apiKey.secretName }}true{{ end }}
{{- end }}
{{- end }}

{{/* A CEL expression. Takes an expression for a list of two maps, and the keys in which they may differ. */}}
{{- define "holdfast.differsOnlyIn" -}}
{{ first . }}.all(a, {{ first . }}.all(b, a.all(key, key in {{ toJson (last .) }} || (key in b && a[key] == b[key]))))
{{- end }}

{{/* Not empty under Argo CD and `helm template`, where `lookup` finds nothing. */}}
{{- define "holdfast.lacksLookup" -}}
{{- if not (lookup "v1" "Namespace" "" "kube-system") }}true{{ end }}
{{- end }}

{{/* An installation for some namespaces gets no rights in the others unasked. */}}
{{- define "holdfast.hasArgoCdWatcher" -}}
{{- $isFound := and (.Capabilities.APIVersions.Has "argoproj.io/v1alpha1/Application") (not .Values.namespaces) }}
{{- if and (ne (toString (.Values.argoCd).watcher) "false") (or (include "holdfast.asksForArgoCdWatcher" .) $isFound) }}true{{ end }}
{{- end }}

{{- define "holdfast.asksForArgoCdWatcher" -}}
{{- if or (.Values.argoCd).namespace (eq (toString (.Values.argoCd).watcher) "true") }}true{{ end }}
{{- end }}
