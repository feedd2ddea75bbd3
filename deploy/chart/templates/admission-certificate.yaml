{{- /*
Without `lookup`, each rendering has a new certificate, and evictions would skip their hooks until the kubelets had
mounted it. So the rendered one is only an offer, and a Job keeps the first. Argo CD compares no hooks, and deletes them
after the sync.
*/}}
{{- define "holdfast.certificateHook" -}}
annotations:
  argocd.argoproj.io/hook: Sync
  argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
  argocd.argoproj.io/sync-wave: "-1"
labels:
  {{- include "holdfast.labels" . | nindent 2 }}
{{- end }}
{{- with $kept := include "holdfast.keptCertificate" . }}
{{- $name := "holdfast-admission-certificate" }}
{{- $job := include "holdfast.certificateJob" $ }}
{{- $hook := printf "name: %s\n%s" $name (include "holdfast.certificateHook" $) | nindent 2 }}
{{- $namespace := quote $.Release.Namespace }}
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata: {{- $hook }}
  namespace: {{ $namespace }}
data: {{ include "holdfast.newAdmissionCertificate" $ }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{- $hook }}
  namespace: {{ $namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- $hook }}
  namespace: {{ $namespace }}
rules:
  - { apiGroups: [""], resources: [secrets], verbs: [create] }
  - { apiGroups: [""], resources: [secrets], verbs: [get], resourceNames: [{{ $kept }}, holdfast-admission] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {{- $hook }}
rules:
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    resourceNames: [holdfast]
    verbs: [get, patch]
{{- range list "Role" "ClusterRole" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ . }}Binding
metadata: {{- $hook }}
  {{- if eq . "Role" }}
  namespace: {{ $namespace }}
  {{- end }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: {{ . }}, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ $namespace }} }
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $job }}
  {{- include "holdfast.certificateHook" $ | nindent 2 }}
  namespace: {{ $namespace }}
spec:
  activeDeadlineSeconds: 600
  # For `kubectl apply`, which deletes nothing.
  ttlSecondsAfterFinished: 60
  template:
    # A service mesh's sidecar would keep the Job from completing.
    metadata:
      labels:
        {{- merge (include "holdfast.selector" "admission-certificate" | fromYaml) (dict "sidecar.istio.io/inject" "false") ($.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations: {{ merge (dict "linkerd.io/inject" "disabled" "sidecar.istio.io/inject" "false") ($.Values.podAnnotations | default dict) | toJson }}
    spec:
      restartPolicy: OnFailure
      serviceAccountName: {{ $name }}
      {{- include "holdfast.pod" $ | nindent 6 }}
      {{- with ($.Values.affinity).nodeAffinity }}
      affinity:
        nodeAffinity: {{ toJson . }}
      {{- end }}
      containers:
        - name: certificate
          {{- include "holdfast.container" (merge (dict) $.Values.image (dict "tag" $.Chart.AppVersion)) | nindent 10 }}
          args: [admission-certificate, {{ $kept }}, /etc/offered-tls, {{ $job }}, --namespace, {{ $namespace }}]
          resources:
            requests: { cpu: 50m, memory: 128Mi }
            limits: { memory: 512Mi }
          volumeMounts:
            - { name: offered-tls, mountPath: /etc/offered-tls, readOnly: true }
      volumes:
        - name: offered-tls
          secret: { secretName: {{ $name }} }
{{- end }}
