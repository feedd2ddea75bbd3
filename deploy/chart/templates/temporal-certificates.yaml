{{- if include "holdfast.runsTemporal" . }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: holdfast-temporal-certificates
  {{- include "holdfast.metadata" . | nindent 2 }}
rules:
  {{- include "holdfast.temporalCertificateRules" . | nindent 2 }}
  {{- if eq (include "holdfast.temporalKind" .) "trial" }}
  - { apiGroups: [""], resources: [persistentvolumeclaims], resourceNames: [data-holdfast-temporal-0], verbs: [patch] }
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast-temporal-certificates
  {{- include "holdfast.metadata" . | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: holdfast-temporal-certificates }
subjects:
  - { kind: ServiceAccount, name: holdfast, namespace: {{ quote .Release.Namespace }} }
{{- /*
The controller would create these two, but Temporal would then wait for it. They are hooks, because Helm does not
manage those afterwards, and so never undoes a renewal.
*/}}
{{- $isMissing := not (include "holdfast.lacksLookup" .) }}
{{- range list "ca" "server" }}
  {{- $isMissing = and $isMissing (not (lookup "v1" "Secret" $.Release.Namespace (printf "holdfast-temporal-%s" .))) }}
{{- end }}
{{- if $isMissing }}
{{- $ca := genCAWithKey "holdfast-temporal-ca" 3650 (genPrivateKey "ecdsa") }}
{{- $service := printf "holdfast-temporal.%s" .Release.Namespace }}
{{- $hosts := list "holdfast-temporal" $service (printf "%s.svc" $service) (printf "%s.svc.cluster.local" $service) }}
{{- $server := genSignedCertWithKey "holdfast-temporal-server" nil $hosts 90 $ca (genPrivateKey "ecdsa") }}
{{- range $name, $pair := dict "ca" $ca "server" $server }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: holdfast-temporal-{{ $name }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
  {{- include "holdfast.metadata" $ | nindent 2 }}
data:
  tls.crt: {{ b64enc $pair.Cert }}
  tls.key: {{ b64enc $pair.Key }}
  {{- if eq $name "server" }}
  ca.crt: {{ b64enc $ca.Cert }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "holdfast.temporalCertificateRules" -}}
- { apiGroups: [""], resources: [secrets], verbs: [create] }
- apiGroups: [""]
  resources: [secrets]
  resourceNames: [holdfast-temporal-ca, holdfast-temporal-server, holdfast-temporal-client]
  verbs: [get, patch]
{{- end }}
