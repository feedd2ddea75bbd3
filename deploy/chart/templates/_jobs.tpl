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
