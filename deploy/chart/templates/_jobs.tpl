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

{{/* Takes the root and the component's name. A service mesh's sidecar would keep the Job from completing. */}}
{{- define "holdfast.jobPodMetadata" -}}
{{- $noIstio := dict "sidecar.istio.io/inject" "false" -}}
metadata: {{ include "holdfast.componentMetadata" (append . (dict "labels" $noIstio "annotations" (merge (dict "linkerd.io/inject" "disabled") $noIstio))) }}
{{- end }}
