{{- if include "holdfast.hasController" . }}
{{- $generated := .Files.Get "generated/rules.yaml" | fromYaml }}
{{- $controllerRules := $generated.controller }}
{{- if include "holdfast.hasJobHooks" . }}
  {{- $controllerRules = concat $controllerRules $generated.jobHooks }}
{{- end }}
{{- if include "holdfast.hasAgonesSdk" . }}
  {{- $controllerRules = concat $controllerRules $generated.agonesSdk }}
{{- end }}
{{- $roles := dict "holdfast" $controllerRules "holdfast-finalizers" $generated.finalizers "holdfast-backups" $generated.backups }}
{{- if (.Values.execHooks).enabled }}
  {{- $_ := set $roles "holdfast-exec-hooks" $generated.execHooks }}
{{- end }}
{{- with get $generated.deployments (include "holdfast.deploymentMode" .) }}
  {{- $_ := set $roles "holdfast-deployments" . }}
{{- end }}
{{- if include "holdfast.protectsPods" . }}
  {{- $_ := set $roles "holdfast-protection" $generated.protection }}
  {{- $_ := set $roles "holdfast-guards" $generated.guards }}
{{- end }}
{{- if (.Values.vm).enabled }}
  {{- $_ := set $roles "holdfast-vms" $generated.vms }}
{{- end }}
{{- $hookRules := list }}
{{- range .Values.hookKinds }}
  {{- /* <plural>.<version>[.<group>]=<Kind> */}}
  {{- $parts := splitList "=" . | first | splitList "." }}
  {{- $group := rest (rest $parts) | join "." }}
  {{- $hookRules = append $hookRules (dict "apiGroups" (list $group) "resources" (list (first $parts)) "verbs" $generated.hookKindVerbs) }}
  {{- $_ := set $roles "holdfast-hook-kinds" $hookRules }}
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: holdfast
  {{- include "holdfast.metadata" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: holdfast-leader-election
  {{- include "holdfast.metadata" . | nindent 2 }}
rules:
  {{- toYaml $generated.leaderElection | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast-leader-election
  {{- include "holdfast.metadata" . | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: holdfast-leader-election
subjects:
  - kind: ServiceAccount
    name: holdfast
    namespace: {{ .Release.Namespace | quote }}
{{- range $name, $rules := $roles }}
  {{- $grant := dict "root" $ "name" $name "account" "holdfast" "rules" $rules }}
  {{- if include "holdfast.namespaces" $ }}
    {{- if eq $name "holdfast" }}
      {{- /* namespaces.yaml grants these in their own namespace. */}}
      {{- $_ := set $grant "rules" (without $rules (first $generated.confined.bcsLocks) (last $generated.confined.bcsLocks)) }}
    {{- else if eq $name "holdfast-protection" }}
      {{- $_ := set $grant "rules" $generated.confined.protection }}
    {{- else if eq $name "holdfast-vms" }}
      {{- $_ := set $grant "alsoIn" (list "holdfast-vm-system") }}
    {{- end }}
  {{- end }}
  {{- if and (not $.Values.hookSecrets) (has $name (list "holdfast" "holdfast-protection" "holdfast-backups")) }}
    {{- range $grant.rules }}
      {{- if has "secrets" .resources }}{{ $_ := set $grant "rules" (without $grant.rules .) }}{{ end }}
    {{- end }}
  {{- end }}
  {{- include "holdfast.grant" $grant }}
{{- end }}
{{- end }}
