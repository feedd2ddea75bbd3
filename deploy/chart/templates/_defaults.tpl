{{/*
Whether this installation has the safe defaults: "true", "false", or "stored" if only the cluster knows. Then the Job of
setup.yaml decides, and pods read its answer from the ConfigMap holdfast-defaults. See docs/adr/0048-safe-defaults.md.
*/}}
{{- define "holdfast.safeDefaults" -}}
{{- if kindIs "bool" .Values.safeDefaults -}}
  {{ .Values.safeDefaults }}
{{- else if include "holdfast.lacksLookup" . -}}
  stored
{{- else -}}
  {{- with lookup "v1" "ConfigMap" .Release.Namespace "holdfast-defaults" | dig "data" "safeDefaults" "" -}}
    {{ . }}
  {{- else -}}
    {{ empty (include "holdfast.predatesSafeDefaults" .) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Not empty if the controller, or one of its revisions, is from before 0.5. workers/safe-defaults.ts has the same rule. */}}
{{- define "holdfast.predatesSafeDefaults" -}}
{{- with include "holdfast.installedController" . | fromJson }}
  {{- $revisions := lookup "apps/v1" (eq .kind "Deployment" | ternary "ReplicaSet" "ControllerRevision") $.Release.Namespace "" }}
  {{- range append ($revisions.items | default list) .spec.template }}
    {{- $labels := .metadata.labels | default dict }}
    {{- $isController := and (eq (get $labels "app.kubernetes.io/name") "holdfast") (eq (get $labels "app.kubernetes.io/component") "controller") }}
    {{- if and $isController (not (hasKey $labels "holdfast.dev/knows-safe-defaults")) }}true{{ end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The Deployment or StatefulSet of the controller that runs now, as JSON. Empty if there is none, or without `lookup`. */}}
{{- define "holdfast.installedController" -}}
{{ or (lookup "apps/v1" "Deployment" .Release.Namespace "holdfast") (lookup "apps/v1" "StatefulSet" .Release.Namespace "holdfast") | toJson }}
{{- end }}

{{/* The source of an environment variable. Takes a key of holdfast-defaults. The container waits until that exists. */}}
{{- define "holdfast.storedDefault" -}}
valueFrom: { configMapKeyRef: { name: holdfast-defaults, key: {{ . }} } }
{{- end }}
