{{/* Argo CD runs such an object before the others, does not compare it, and deletes it after the sync. */}}
{{- define "holdfast.syncHook" -}}
argocd.argoproj.io/hook: Sync
argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
argocd.argoproj.io/sync-wave: "-1"
{{- end }}

{{/* The same for Helm too. Takes the weight by which Helm orders its hooks. It deletes them after the last one. */}}
{{- define "holdfast.schemaHook" -}}
helm.sh/hook: pre-install,pre-upgrade
helm.sh/hook-weight: {{ quote . }}
helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{ include "holdfast.syncHook" . }}
{{- end }}

{{/* For the name of a Job, because `kubectl apply` can neither change one nor run it again. */}}
{{- define "holdfast.inputsHash" -}}
{{ list .Values .Chart.Version .Chart.AppVersion | toJson | sha256sum | trunc 8 }}
{{- end }}

{{/*
A container that ends the Job if an injected one would keep it running: see workers/end-job.ts. Takes the root and the name
of the Job's other container. The Job must be Indexed, and leave `completions` and `parallelism` to their defaults.
*/}}
{{- define "holdfast.endJobContainer" -}}
{{- $root := first . -}}
- name: end-job
  {{- include "holdfast.container" (merge (dict) $root.Values.image (dict "tag" $root.Chart.AppVersion)) | nindent 2 }}
  args: [end-job, $(POD_NAME), {{ last . }}, --namespace={{ $root.Release.Namespace }}]
  env:
    - name: POD_NAME
      valueFrom: { fieldRef: { fieldPath: metadata.name } }
  resources: {{ include "holdfast.fixedResources" (list $root "50m" "128Mi" "512Mi") }}
{{- end }}

{{/* Takes the Job's name. */}}
{{- define "holdfast.endJobRules" -}}
- { apiGroups: [""], resources: [pods], verbs: [get] }
- { apiGroups: [batch], resources: [jobs], verbs: [patch], resourceNames: [{{ . }}] }
{{- end }}

{{/* A hook that runs one command of the CLI, with its own account. Takes root, component, job, hook, args and optionally rules. */}}
{{- define "holdfast.commandJob" -}}
{{- $own := . }}
{{- with .root }}
{{- $name := print "holdfast-" $own.component }}
{{- $job := $own.job }}
{{- $hook := printf "annotations:%s\nlabels:%s" ($own.hook | nindent 2) (include "holdfast.labels" . | nindent 2) | nindent 2 }}
{{- $namespace := quote .Release.Namespace }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{- $hook }}
  name: {{ $name }}
  namespace: {{ $namespace }}
{{- $rules := concat (include "holdfast.endJobRules" $job | fromYamlArray) ($own.rules | default list) }}
{{- include "holdfast.boundRole" (dict "root" . "name" $name "account" $name "rules" $rules "namespace" .Release.Namespace "annotations" $own.hook) }}
{{- include "holdfast.networkPolicy" (dict "root" . "name" $name "component" $own.component "annotations" $own.hook) }}
---
apiVersion: batch/v1
kind: Job
metadata: {{- $hook }}
  name: {{ $job }}
  namespace: {{ $namespace }}
spec:
  completionMode: Indexed
  activeDeadlineSeconds: 600
  # For `kubectl apply`, which deletes nothing.
  ttlSecondsAfterFinished: 60
  template:
    {{- /* It calls only the API server, so it needs no service mesh. */}}
    {{- $labels := dict "sidecar.istio.io/inject" "false" "istio.io/dataplane-mode" "none" }}
    {{- $annotations := dict "sidecar.istio.io/inject" "false" "linkerd.io/inject" "disabled" }}
    metadata: {{ include "holdfast.componentMetadata" (list . $own.component (dict "labels" $labels "annotations" $annotations)) }}
    spec:
      restartPolicy: OnFailure
      serviceAccountName: {{ $name }}
      {{- include "holdfast.pod" . | nindent 6 }}
      {{- with (.Values.affinity).nodeAffinity }}
      affinity:
        nodeAffinity: {{ toJson . }}
      {{- end }}
      containers:
        - name: {{ $own.component }}
          {{- include "holdfast.container" (merge (dict) .Values.image (dict "tag" .Chart.AppVersion)) | nindent 10 }}
          resources: {{ include "holdfast.fixedResources" (list . "50m" "128Mi" "512Mi") }}
          args: {{ toJson $own.args }}
        {{- include "holdfast.endJobContainer" (list . $own.component) | nindent 8 }}
{{- end }}
{{- end }}
