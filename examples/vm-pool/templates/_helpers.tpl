{{/* Covers each value whose change restarts the VMs, so the same values always have the same version. */}}
{{- define "vm-pool.version" -}}
{{ pick .Values "image" "userData" "resources" "port" | toJson | sha256sum | trunc 10 }}
{{- end }}

{{/* Holdfast notices new user data by the name of its Secret. */}}
{{- define "vm-pool.userDataName" -}}
{{ .Release.Name }}-user-data-{{ .Values.userData | sha256sum | trunc 10 }}
{{- end }}
