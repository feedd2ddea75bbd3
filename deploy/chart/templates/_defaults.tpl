{{/*
Whether this installation has the safe defaults: "true", "false", or "stored" if only the cluster knows. Then the Job of
setup.yaml decides, and pods read its answer from the ConfigMap holdfast-defaults. See docs/adr/0048-safe-defaults.md.
*/}}
{{- define "holdfast.safeDefaults" -}}
{{- if kindIs "bool" .Values.safeDefaults -}}
  {{ .Values.safeDefaults }}
{{- else if include "holdfast.isOffline" . -}}
  stored
{{- else -}}
  {{- $isNew := empty (include "holdfast.installedController" . | fromJson) -}}
  {{ lookup "v1" "ConfigMap" .Release.Namespace "holdfast-defaults" | dig "data" "safeDefaults" $isNew }}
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
