{{- /* The APIServices are in no manifest. The controller keeps them: see docs/adr/0069-allocation-api.md. */}}
{{- if and (include "holdfast.hasController" .) (.Values.allocator).kubernetesApi }}
{{- if not (include "holdfast.hasAllocator" .) }}
  {{- fail "allocator.kubernetesApi needs allocator.namespaces: list the namespaces of your fleets, or set it to false" }}
{{- end }}
{{- /* Argo CD has no `lookup`, but passes the cluster's kinds. Holdfast itself serves that group, but no Fleet. */}}
{{- if .Capabilities.APIVersions.Has "agones.dev/v1/Fleet" }}
  {{- fail "allocator.kubernetesApi: Agones is installed, and only one of the two can serve GameServerAllocation: uninstall Agones with its CRDs, or set the value to false" }}
{{- end }}
{{- range $name := list "v1.allocation.agones.dev" "v1.agones.dev" }}
  {{- with lookup "apiregistration.k8s.io/v1" "APIService" "" $name }}
    {{- if ne (dig "spec" "service" "name" "" .) "holdfast-allocator-api" }}
      {{- fail (printf "allocator.kubernetesApi: apiservice/%s belongs to Agones or another program: uninstall that, or set the value to false" $name) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $labels := include "holdfast.labels" . | fromYaml }}
# A Service of its own, so that a load balancer does not publish it.
apiVersion: v1
kind: Service
metadata:
  name: holdfast-allocator-api
  {{- include "holdfast.metadata" . | nindent 2 }}
spec:
  selector:
    {{- include "holdfast.selector" "allocator" | nindent 4 }}
  ports:
    - { name: https, port: 443, targetPort: kubernetes-api }
---
# Lets the allocator read which client certificate is the API server's.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast-allocator-authentication
  namespace: kube-system
  labels: {{ toJson $labels }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: extension-apiserver-authentication-reader }
subjects:
  - { kind: ServiceAccount, name: holdfast-allocator, namespace: {{ quote .Release.Namespace }} }
{{- if ne (toString .Values.userRoles) "false" }}
---
# These roles can already claim and delete a pod.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: holdfast-allocate
  labels:
    {{- toYaml $labels | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - {{ include "holdfast.allocateRule" . }}
  - { apiGroups: [agones.dev], resources: [gameservers], verbs: [delete] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: holdfast-gameservers-view
  labels:
    {{- toYaml $labels | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - {{ include "holdfast.readGameServersRule" . }}
{{- end }}
{{- $role := dict "root" . "name" "holdfast-allocator-api" "account" "holdfast" }}
{{- $watch := list "get" "list" "watch" }}
{{- /* Each of these ClusterRoles also owns its APIService. */}}
{{- range $name, $api := dict "holdfast-allocator-api" (list "allocation.agones.dev" "gameserverallocations") "holdfast-gameservers-api" (list "agones.dev" "gameservers") }}
{{- include "holdfast.boundRole" (merge (dict "name" $name "rules" (list
  (dict "apiGroups" (list "apiregistration.k8s.io") "resources" (list "apiservices") "resourceNames" (list (printf "v1.%s" (first $api))) "verbs" (concat $watch (list "create" "patch" "delete")))
  (dict "apiGroups" (list "apiextensions.k8s.io") "resources" (list "customresourcedefinitions") "resourceNames" (list (printf "%s.%s" (last $api) (first $api))) "verbs" $watch)
  (dict "apiGroups" (list "rbac.authorization.k8s.io") "resources" (list "clusterroles") "resourceNames" (list $name) "verbs" $watch)
  (dict "apiGroups" (list "") "resources" (list "namespaces") "resourceNames" (list $.Release.Namespace) "verbs" $watch))) $role) }}
{{- end }}
{{- $served := uniq .Values.allocator.namespaces }}
{{- $allocator := dict "root" . "name" "holdfast-allocator-gameservers" "account" "holdfast-allocator" }}
{{- /* Lets the allocator tell a namespace that was deleted from one that it may not read. */}}
{{- include "holdfast.boundRole" (merge (dict "rules" (list
  (dict "apiGroups" (list "") "resources" (list "namespaces") "resourceNames" $served "verbs" (list "get")))) $allocator) }}
{{- /* With this, the claim policy lets it retire a pod. */}}
{{- range $served }}
{{- include "holdfast.boundRole" (merge (dict "namespace" . "rules" (list
  (dict "apiGroups" (list "agones.dev") "resources" (list "gameservers") "verbs" (list "delete")))) $allocator) }}
{{- end }}
{{- include "holdfast.boundRole" (merge (dict "namespace" .Release.Namespace "rules" (list
  (dict "apiGroups" (list "apps") "resources" (list "deployments") "resourceNames" (list "holdfast-allocator") "verbs" $watch)
  (dict "apiGroups" (list "") "resources" (list "secrets") "verbs" (list "create"))
  (dict "apiGroups" (list "") "resources" (list "secrets") "resourceNames" (list "holdfast-allocator-api-ca" "holdfast-allocator-api") "verbs" (list "get" "patch")))) $role) }}
{{- end }}
