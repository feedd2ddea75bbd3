{{- /* Needs no other template, so that a cluster that runs only Argo CD can apply it with `helm template --show-only`. */}}
{{- if include "holdfast.hasArgoCdWatcher" . }}
{{- /* Under Argo CD, nothing tells the chart where the Applications are, and a Role in a missing namespace would fail the sync. */}}
{{- $namespace := (.Values.argoCd).namespace }}
{{- $role := ternary "ClusterRole" "Role" (empty $namespace) }}
{{- $isUnasked := not (include "holdfast.asksForArgoCdWatcher" .) }}
{{- $name := "holdfast-argocd-watcher" }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  {{- include "holdfast.metadata" $ | nindent 2 }}
---
# Whoever may patch an Application can deploy anything that Argo CD can. This leaves only the watcher's own writes.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
spec:
  matchConstraints:
    resourceRules:
      - { operations: [UPDATE], apiGroups: [argoproj.io], apiVersions: ["*"], resources: [applications] }
  matchConditions:
    - name: user-is-the-watcher
      expression: request.userInfo.username == 'system:serviceaccount:{{ $.Release.Namespace }}:{{ $name }}'
  variables:
    - name: versions
      expression: "[dyn(oldObject), dyn(object)]"
    - name: states
      expression: variables.versions.map(v, v.?status.?operationState.orValue({}))
  validations:
    {{- range $path, $changeable := dict
      "v" (list "metadata" "status")
      "v.metadata" (list "annotations" "generation" "managedFields")
      "v.metadata.?annotations.orValue({})" (list "argocd.argoproj.io/refresh")
      "v.?status.orValue({})" (list "operationState") }}
    - expression: {{ include "holdfast.differsOnlyIn" (list (printf "variables.versions.map(v, %s)" $path) $changeable) | quote }}
      message: the watcher may only refresh an Application and end its sync
    {{- end }}
    - expression: >-
        variables.states[0] == variables.states[1] ||
        (has(object.operation)
          ? variables.states[1].phase == 'Terminating' && {{ include "holdfast.differsOnlyIn" (list "variables.states" (list "phase")) }}
          : size(variables.states[1]) == 0)
      message: the watcher may only refresh an Application and end its sync
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $role }}
metadata:
  name: {{ $name }}
  {{- with $namespace }}
  namespace: {{ quote . }}
  {{- end }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
rules:
  - { apiGroups: [argoproj.io], resources: [applications], verbs: [get, list, watch, patch] }
  {{- if $isUnasked }}
  - { apiGroups: [apps], resources: [deployments], verbs: [get] }
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $role }}Binding
metadata:
  name: {{ $name }}
  {{- with $namespace }}
  namespace: {{ quote . }}
  {{- end }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: {{ $role }}, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote $.Release.Namespace }} }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  {{- include "holdfast.metadata" $ | nindent 2 }}
spec:
  replicas: 1
  selector:
    matchLabels:
      {{- include "holdfast.selector" "argocd-watcher" | nindent 6 }}
  template:
    metadata: {{ include "holdfast.componentMetadata" (list $ "argocd-watcher") }}
    spec:
      serviceAccountName: {{ $name }}
      {{- include "holdfast.pod" $ | nindent 6 }}
      {{- with ($.Values.affinity).nodeAffinity }}
      affinity:
        nodeAffinity: {{ toJson . }}
      {{- end }}
      containers:
        - name: watcher
          {{- include "holdfast.container" (merge (dict) $.Values.image (dict "tag" $.Chart.AppVersion)) | nindent 10 }}
          args: [argocd-watcher, {{ ternary "--all-namespaces" (printf "--namespace=%s" $namespace) (empty $namespace) | quote }}{{ if $isUnasked }}, --only-holdfast{{ end }}]
          resources: {{ include "holdfast.fixedResources" (list $ "20m" "128Mi" "1Gi") }}
{{- include "holdfast.networkPolicy" (dict "root" $ "name" $name "component" "argocd-watcher") }}
{{- end }}
