{{- /* The Job that creates or upgrades Temporal's tables, and the hooks that it needs before any other object exists. */}}
{{- if eq (include "holdfast.temporalKind" .) "postgres" }}
{{- $name := "holdfast-temporal-schema" }}
{{- $job := include "holdfast.lacksLookup" . | empty | ternary $name (printf "%s-%s" $name (include "holdfast.inputsHash" .)) }}
{{- $hook := include "holdfast.schemaHook" -1 }}
{{- $metadata := printf "name: %s\nannotations:%s\n%s" $name (nindent 2 $hook) (include "holdfast.metadata" .) | nindent 2 }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- $metadata }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- $metadata }}
rules:
  {{- include "holdfast.endJobRules" $job | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- $metadata }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }} }
{{- include "holdfast.networkPolicy" (dict "root" . "name" $name "component" "temporal-schema" "egress" (list dict) "annotations" $hook) }}
---
# Before everything else, so that an upgrade with a wrong password fails while the old Temporal still runs.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $job }}
  annotations:
    helm.sh/hook-output-log-policy: hook-failed
    {{- include "holdfast.schemaHook" 0 | nindent 4 }}
  {{- include "holdfast.metadata" . | nindent 2 }}
spec:
  completionMode: Indexed
  # `kubectl apply` does not wait for the Job, so there it must go on trying while someone corrects the Secret.
  backoffLimit: {{ if include "holdfast.lacksLookup" . }}6{{ else }}2{{ end }}
  # A missing Secret or image would otherwise hold a sync of Argo CD forever.
  activeDeadlineSeconds: 600
  # For `kubectl apply`, which deletes nothing.
  ttlSecondsAfterFinished: 300
  template:
    {{- /* It stays in a mesh like the servers, because the database may be in it. A native sidecar starts first, and ends with it. */}}
    {{- $native := dict "sidecar.istio.io/nativeSidecar" "true" "config.alpha.linkerd.io/proxy-enable-native-sidecar" "true" }}
    metadata: {{ include "holdfast.componentMetadata" (list . "temporal-schema" (dict "annotations" $native)) }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $name }}
      # Only end-job gets the token.
      automountServiceAccountToken: false
      {{- include "holdfast.pod" . | nindent 6 }}
      {{- with (.Values.affinity).nodeAffinity }}
      affinity:
        nodeAffinity: {{ toJson . }}
      {{- end }}
      containers:
        - name: schema
          {{- include "holdfast.temporalContainer" (list . "tools") | nindent 10 }}
          command: {{ include "holdfast.postgresCommand" (list . (.Files.Get "temporal/schema.sh")) }}
          env:
            {{- include "holdfast.postgresEnv" . | nindent 12 }}
          resources: {{ include "holdfast.fixedResources" (list . "50m" "64Mi") }}
          volumeMounts:
            - { name: postgres-ca, mountPath: /etc/postgres-ca, readOnly: true }
        {{- include "holdfast.endJobContainer" (list . "schema") | nindent 8 }}
          volumeMounts:
            - { name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true }
      volumes:
        {{- include "holdfast.postgresCaVolume" . | nindent 8 }}
        - name: token
          projected:
            sources:
              - serviceAccountToken: { path: token }
              - configMap: { name: kube-root-ca.crt }
{{- end }}
