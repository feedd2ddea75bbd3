{{- /*
Under Argo CD and `helm template`, `lookup` finds nothing. This Job does in the cluster what the templates otherwise do:
it creates the first certificates.
*/}}
{{- $kept := include "holdfast.keptCertificate" . }}
{{- $runsTemporal := include "holdfast.runsTemporal" . }}
{{- if and (or $kept $runsTemporal) (include "holdfast.lacksLookup" .) }}
{{- $name := "holdfast-setup" }}
{{- $job := include "holdfast.setupJob" . }}
{{- $hook := printf "annotations:%s\nlabels:%s" (include "holdfast.syncHook" . | nindent 2) (include "holdfast.labels" . | nindent 2) | nindent 2 }}
{{- $namespace := quote .Release.Namespace }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- $hook }}
  name: {{ $name }}
  namespace: {{ $namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- $hook }}
  name: {{ $name }}
  namespace: {{ $namespace }}
rules:
  {{- include "holdfast.endJobRules" $job | nindent 2 }}
  {{- if $runsTemporal }}
  {{- include "holdfast.temporalCertificateRules" . | nindent 2 }}
  {{- end }}
{{- if $kept }}
  - { apiGroups: [""], resources: [secrets], verbs: [create] }
  - { apiGroups: [""], resources: [secrets], verbs: [get], resourceNames: [{{ $kept }}, holdfast-admission] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {{- $hook }}
  name: {{ $name }}
rules:
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    resourceNames: [holdfast]
    verbs: [get, patch]
{{- end }}
{{- range compact (list "Role" (and $kept "ClusterRole")) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ . }}Binding
metadata: {{- $hook }}
  name: {{ $name }}
  {{- if eq . "Role" }}
  namespace: {{ $namespace }}
  {{- end }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: {{ . }}, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ $namespace }} }
{{- end }}
{{- include "holdfast.networkPolicy" (dict "root" . "name" $name "component" "setup" "annotations" (include "holdfast.syncHook" .)) }}
---
apiVersion: batch/v1
kind: Job
metadata: {{- $hook }}
  name: {{ $job }}
  namespace: {{ $namespace }}
spec:
  completionMode: Indexed
  activeDeadlineSeconds: 600
  # For `kubectl apply`, which deletes nothing.
  ttlSecondsAfterFinished: 60
  template:
    {{- /* It calls only the API server, so it needs no service mesh. */}}
    {{- $labels := dict "sidecar.istio.io/inject" "false" "istio.io/dataplane-mode" "none" }}
    {{- $annotations := dict "sidecar.istio.io/inject" "false" "linkerd.io/inject" "disabled" }}
    metadata: {{ include "holdfast.componentMetadata" (list . "setup" (dict "labels" $labels "annotations" $annotations)) }}
    spec:
      restartPolicy: OnFailure
      serviceAccountName: {{ $name }}
      {{- include "holdfast.pod" . | nindent 6 }}
      {{- with (.Values.affinity).nodeAffinity }}
      affinity:
        nodeAffinity: {{ toJson . }}
      {{- end }}
      containers:
        - name: setup
          {{- include "holdfast.container" (merge (dict) .Values.image (dict "tag" .Chart.AppVersion)) | nindent 10 }}
          resources: {{ include "holdfast.fixedResources" (list . "50m" "128Mi" "512Mi") }}
          args:
            - setup
            - --namespace={{ .Release.Namespace }}
            {{- if $runsTemporal }}
            - --temporal-certificates
            {{- end }}
            {{- if $kept }}
            - --admission-certificate={{ $job }}
            {{- end }}
        {{- include "holdfast.endJobContainer" (list . "setup") | nindent 8 }}
{{- end }}
