{{/* The value `namespaces`, comma-separated. Empty for the whole cluster. */}}
{{- define "holdfast.namespaces" -}}
{{- if include "holdfast.hasController" . }}{{ .Values.namespaces | default list | uniq | sortAlpha | join "," }}{{ end }}
{{- end }}

{{/* A role and its binding. Takes root, name, account, rules and optionally annotations. With a namespace it is a Role, and else a ClusterRole. */}}
{{- define "holdfast.boundRole" -}}
{{- $kind := empty .namespace | ternary "ClusterRole" "Role" }}
{{- range $each := list $kind (printf "%sBinding" $kind) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $each }}
metadata:
  name: {{ $.name }}
  {{- with $.namespace }}
  namespace: {{ quote . }}
  {{- end }}
  {{- with $.annotations }}
  annotations: {{- . | nindent 4 }}
  {{- end }}
  labels:
    {{- include "holdfast.labels" $.root | nindent 4 }}
{{- if eq $each $kind }}
rules:
  {{- toYaml $.rules | nindent 2 }}
{{- else }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $kind }}
  name: {{ $.name }}
subjects:
  - kind: ServiceAccount
    name: {{ $.account }}
    namespace: {{ quote $.root.Release.Namespace }}
{{- end }}
{{- end }}
{{- end }}

{{/* Lets a program other than the controller check the callers of its /metrics. Takes the root and the account. */}}
{{- define "holdfast.grantMetricsReviews" -}}
{{- $rules := ((first .).Files.Get "generated/rules.yaml" | fromYaml).metrics }}
{{- include "holdfast.boundRole" (dict "root" (first .) "name" (printf "%s-metrics" (last .)) "account" (last .) "rules" $rules) }}
{{- end }}

{{/*
Grants rules wherever Holdfast serves. Takes root, name, account and rules, and optionally more namespaces as alsoIn.
With a list of namespaces, each gets a Role, and the ClusterRole keeps only the resources that have no namespace.
*/}}
{{- define "holdfast.grant" -}}
{{- with include "holdfast.namespaces" .root }}
  {{- $clusterResources := ($.root.Files.Get "generated/rules.yaml" | fromYaml).confined.clusterResources }}
  {{- $rules := dict "cluster" list "namespaced" list }}
  {{- range $rule := $.rules }}
    {{- $resources := dict }}
    {{- range .resources }}
      {{- $scope := has . $clusterResources | ternary "cluster" "namespaced" }}
      {{- $_ := set $resources $scope (append (get $resources $scope | default list) .) }}
    {{- end }}
    {{- range $scope, $names := $resources }}
      {{- $_ := set $rules $scope (append (get $rules $scope) (merge (dict "resources" $names) $rule)) }}
    {{- end }}
  {{- end }}
  {{- with $rules.cluster }}
    {{- include "holdfast.boundRole" (merge (dict "rules" .) (omit $ "rules")) }}
  {{- end }}
  {{- range concat (splitList "," .) ($.alsoIn | default list) | uniq }}
    {{- include "holdfast.boundRole" (merge (dict "rules" $rules.namespaced "namespace" .) (omit $ "rules")) }}
  {{- end }}
{{- else }}
  {{- include "holdfast.boundRole" . }}
{{- end }}
{{- end }}

{{/* A namespaceSelector as YAML. Takes the root and a selector, and narrows that to the listed namespaces. */}}
{{- define "holdfast.confineSelector" -}}
{{- $selector := last . | deepCopy }}
{{- with include "holdfast.namespaces" (first .) }}
  {{- $listed := dict "key" "kubernetes.io/metadata.name" "operator" "In" "values" (splitList "," .) }}
  {{- $_ := set $selector "matchExpressions" (append ($selector.matchExpressions | default list) $listed) }}
{{- end }}
{{- toYaml $selector }}
{{- end }}

{{/*
Renders a policy or its binding, for the listed namespaces only. Takes the root and the object. This is for policies
that hold something back. Those that protect cover all namespaces, so that they have no gap when one is added.
*/}}
{{- define "holdfast.confinedPolicy" -}}
{{- $constraints := (last .).spec.matchConstraints }}
{{- if and $constraints (include "holdfast.namespaces" (first .)) }}
  {{- $_ := set $constraints "namespaceSelector" (include "holdfast.confineSelector" (list (first .) dict) | fromYaml) }}
{{- end }}
---
{{ toYaml (last .) }}
{{- end }}

{{/* This and the next two fail for an object in `namespace` that `listed` leaves out. They also take `confined` of rules.yaml. */}}
{{- define "holdfast.refuseLeavingVms" -}}
{{- range (lookup .confined.vmApiVersion "ComputeNode" .namespace "").items }}
  {{- if and .metadata.finalizers (not (has .metadata.namespace $.listed)) }}
    {{- fail (printf "namespaces leaves out %s, whose VM %s would then block drains and its own deletion: add the namespace, or delete its VMs first" .metadata.namespace .metadata.name) }}
  {{- end }}
{{- end }}
{{- range (lookup .confined.vmApiVersion "ComputeNodeBackup" .namespace "").items }}
  {{- if and .metadata.finalizers (not (has .metadata.namespace $.listed)) }}
    {{- fail (printf "namespaces leaves out %s, whose backup %s would then block its own deletion and that of the namespace: add the namespace, or delete that ComputeNodeBackup first" .metadata.namespace .metadata.name) }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "holdfast.refuseLeavingDeployments" -}}
{{- range $deployment := (lookup "apps/v1" "Deployment" .namespace "").items }}
  {{- range (.status).conditions }}
    {{- if and (eq .type $.confined.rolloutCondition) (not (has $deployment.metadata.namespace $.listed)) }}
      {{- fail (printf "namespaces leaves out %s, whose Deployment %s has an open or aborted rollout that the native controller would complete without steps: add the namespace, or complete or roll back that rollout first" $deployment.metadata.namespace $deployment.metadata.name) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Only the controller opens a pod's readiness gate. A rollout that is moving may close one right after this check. */}}
{{- define "holdfast.refuseLeavingUpdates" -}}
{{- $owners := dict }}
{{- range $kind := list "GameDeployment" "GameStatefulSet" }}
  {{- range $workload := (lookup $.confined.gameApiVersion $kind $.namespace "").items }}
    {{- $namespace := .metadata.namespace }}
    {{- if not (has $namespace $.listed) }}
      {{- $_ := set $owners $namespace (append (get $owners $namespace | default list) .metadata.uid) }}
      {{- range (.status).conditions }}
        {{- if and (eq .type "Progressing") (eq .reason "RolloutInProgress") (ne (get $workload.status "currentRevision") (get $workload.status "updateRevision")) }}
          {{- fail (printf "namespaces leaves out %s, whose %s %s is updating pods, which could then stay unready: add the namespace, or let that rollout finish or pause it first" $namespace $kind $workload.metadata.name) }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- range $namespace, $uids := $owners }}
  {{- range $pod := (lookup "v1" "Pod" $namespace "").items }}
    {{- range $owner := .metadata.ownerReferences }}
      {{- range ($pod.status).conditions }}
        {{- if and (eq .type $.confined.readinessGate) (eq .status "False") (has $owner.uid $uids) (not $pod.metadata.deletionTimestamp) }}
          {{- fail (printf "namespaces leaves out %s, whose pod %s would stay unready, because its update has not ended: add the namespace, wait for that update, or delete the pod" $namespace $pod.metadata.name) }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
