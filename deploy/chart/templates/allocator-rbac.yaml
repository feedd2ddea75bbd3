{{- if include "holdfast.hasAllocator" . }}
{{- $labels := include "holdfast.labels" . | fromYaml | toJson }}
{{- $subjects := list (dict "kind" "ServiceAccount" "name" "holdfast-allocator" "namespace" .Release.Namespace) | toJson }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: holdfast-allocator
  {{- include "holdfast.metadata" . | nindent 2 }}
{{- include "holdfast.grantMetricsReviews" (list . "holdfast-allocator") }}
{{- range uniq .Values.allocator.namespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast-allocator
  namespace: {{ quote . }}
  labels: {{ $labels }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: holdfast-claimant }
subjects: {{ $subjects }}
{{- end }}
---
# The allocator may delete any Lease here, so this must not be a namespace with leader elections.
apiVersion: v1
kind: Namespace
metadata:
  name: holdfast-allocator
  labels: {{ $labels }}
  annotations:
    # A namespace that is still terminating would fail the next installation.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: holdfast-allocator-leases
  namespace: holdfast-allocator
  labels: {{ $labels }}
rules:
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, list, create, patch, delete] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast-allocator-leases
  namespace: holdfast-allocator
  labels: {{ $labels }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: holdfast-allocator-leases }
subjects: {{ $subjects }}
{{- end }}
{{- if include "holdfast.allocatorHosts" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: holdfast-allocator-certificates
  {{- include "holdfast.metadata" . | nindent 2 }}
rules:
  - { apiGroups: [""], resources: [secrets], verbs: [create] }
  - apiGroups: [""]
    resources: [secrets]
    resourceNames:
      - holdfast-allocator-ca
      - holdfast-allocator-server
      - holdfast-allocator-client
      {{- range uniq .Values.allocator.namespaces }}
      - holdfast-allocator-client-{{ . }}
      {{- end }}
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast-allocator-certificates
  {{- include "holdfast.metadata" . | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: holdfast-allocator-certificates }
subjects:
  - { kind: ServiceAccount, name: holdfast, namespace: {{ quote .Release.Namespace }} }
{{- end }}
