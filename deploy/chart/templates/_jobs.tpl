{{/* Argo CD runs such an object before the others, does not compare it, and deletes it after the sync. */}}
{{- define "holdfast.syncHook" -}}
argocd.argoproj.io/hook: Sync
argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
argocd.argoproj.io/sync-wave: "-1"
{{- end }}

{{/* For the name of a Job, because `kubectl apply` can neither change one nor run it again. */}}
{{- define "holdfast.inputsHash" -}}
{{ list .Values .Chart.Version .Chart.AppVersion | toJson | sha256sum | trunc 8 }}
{{- end }}

{{/* Takes the root and the component's name. A service mesh's sidecar would keep the Job from completing. */}}
{{- define "holdfast.jobPodMetadata" -}}
{{- $values := (first .).Values -}}
metadata:
  labels:
    {{- merge (include "holdfast.selector" (last .) | fromYaml) (dict "sidecar.istio.io/inject" "false") ($values.podLabels | default dict) | toYaml | nindent 4 }}
  annotations: {{ merge (dict "linkerd.io/inject" "disabled" "sidecar.istio.io/inject" "false") ($values.podAnnotations | default dict) | toJson }}
{{- end }}
