{{/* Which Temporal the controller uses: trial, postgres or external. Empty in a member cluster. */}}
{{- define "holdfast.temporalKind" -}}
{{- if not (include "holdfast.hasController" .) }}
{{- else if .Values.temporal.address }}external
{{- else if (.Values.temporal.postgres).secretName }}postgres
{{- else }}trial
{{- end }}
{{- end }}

{{/* Not empty if the chart runs Temporal, which then admits only client certificates. */}}
{{- define "holdfast.runsTemporal" -}}
{{- if has (include "holdfast.temporalKind" .) (list "trial" "postgres") }}true{{ end }}
{{- end }}

{{/* The two servers have different labels, so that the Service never leads to both. */}}
{{- define "holdfast.temporalSelector" -}}
{{ include "holdfast.selector" (eq (include "holdfast.temporalKind" .) "trial" | ternary "temporal" "temporal-server") }}
{{- end }}

{{/*
Fields common to the containers of Temporal. Takes the root and the image's key. None of them is Holdfast's image, so
that an upgrade of Holdfast does not restart Temporal.
*/}}
{{- define "holdfast.temporalContainer" -}}
{{- $defaults := dict "proxy" "library/nginx:1.30-alpine" "server" "temporalio/server:1.31.7" "tools" "temporalio/admin-tools:1.31.7" "ui" "temporalio/ui:2.49.1" }}
{{- $image := dig "images" (last .) "" (first .).Values.temporal | default (printf "docker.io/%s" (get $defaults (last .))) -}}
image: {{ quote $image }}
imagePullPolicy: IfNotPresent
{{ include "holdfast.restrictedContainer" . }}
{{- end }}

{{/* The nginx beside a server. Takes the root and the name of its file in the volume `config`. */}}
{{- define "holdfast.temporalProxy" -}}
name: proxy
{{ include "holdfast.temporalContainer" (list (first .) "proxy") }}
command: [nginx, -e, stderr, -c, {{ printf "/etc/holdfast/%s" (last .) | quote }}]
resources: {{ include "holdfast.fixedResources" (list (first .) "20m" "32Mi") }}
volumeMounts: {{- include "holdfast.temporalMounts" . }}
{{- end }}

{{/* The start of each nginx configuration. */}}
{{- define "holdfast.nginxProcess" -}}
include /etc/nginx/modules-enabled/*.conf;
daemon off;
pid /dev/shm/nginx.pid;
error_log stderr warn;
worker_shutdown_timeout 15s;
events { worker_connections 4096; }
{{- end }}

{{- define "holdfast.temporalMounts" }}
  - { name: config, mountPath: /etc/holdfast, readOnly: true }
  - { name: tls, mountPath: /etc/temporal-tls, readOnly: true }
{{- end }}

{{/* The database's address and login, under the names that temporal-sql-tool reads. */}}
{{- define "holdfast.postgresEnv" -}}
{{- $secret := quote .Values.temporal.postgres.secretName }}
{{- range $name, $key := dict "SQL_HOST" "host" "SQL_PORT" "port" "SQL_DATABASE" "dbname" "SQL_USER" "user" "SQL_PASSWORD" "password" "SQL_SSL_MODE" "sslmode" }}
- name: {{ $name }}
  valueFrom:
    secretKeyRef: { name: {{ $secret }}, key: {{ $key }}, optional: {{ has $key (list "port" "sslmode") }} }
{{- end }}
{{- end }}

{{/* The command of a container that connects to the database. Takes the root and a shell script. */}}
{{- define "holdfast.postgresCommand" -}}
{{ list "sh" "-c" (print ((first .).Files.Get "temporal/postgres-tls.sh") (last .)) | toJson }}
{{- end }}

{{- define "holdfast.postgresCaVolume" -}}
- name: postgres-ca
  secret:
    secretName: {{ quote .Values.temporal.postgres.secretName }}
    optional: true
    items: [{ key: ca.crt, path: ca.crt }]
{{- end }}
