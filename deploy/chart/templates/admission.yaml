{{- /* Apart from the controllers, to outlast their restarts. With singleNode, the controller gets the Service and the roles. */}}
{{- $plugins := include "holdfast.admissionPlugins" . }}
{{- $isInController := include "holdfast.admissionIsInController" . }}
{{- $account := $isInController | empty | ternary "holdfast-admission" "holdfast" }}
{{- if $plugins }}
{{- $admission := .Values.admission | default dict }}
{{- $port := include "holdfast.admissionPort" . }}
{{- $metricsPort := include "holdfast.admissionMetricsPort" . }}
{{- if not $isInController }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: holdfast-admission
  {{- include "holdfast.metadata" . | nindent 2 }}
{{- include "holdfast.grantMetricsReviews" (list . $account) }}
---
{{- end }}
apiVersion: v1
kind: Service
metadata:
  name: holdfast-admission
  {{- include "holdfast.metadata" . | nindent 2 }}
    {{- include "holdfast.selector" "admission" | nindent 4 }}
spec:
  selector:
    {{- include "holdfast.selector" ($isInController | empty | ternary "admission" "controller") | nindent 4 }}
  ports:
    - { name: https, port: 443, targetPort: admission }
{{- if not $isInController }}
    - { name: metrics, port: 10251, targetPort: metrics }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: holdfast-admission
  {{- include "holdfast.metadata" . | nindent 2 }}
spec:
  replicas: {{ include "holdfast.admissionReplicas" . }}
  # Time for every node to route to a new pod before an old one stops.
  minReadySeconds: 5
  strategy:
    {{- if $admission.hostNetwork }}
    # A new pod may need the ports of an old one.
    rollingUpdate: { maxSurge: 0, maxUnavailable: 1 }
    {{- else }}
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
    {{- end }}
  selector:
    matchLabels:
      {{- include "holdfast.selector" "admission" | nindent 6 }}
  template:
    metadata: {{ include "holdfast.componentMetadata" (list . "admission" (include "holdfast.portsOutsideMesh" (list $metricsPort $port) | fromJson)) }}
    spec:
      serviceAccountName: holdfast-admission
      {{- if $admission.hostNetwork }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      {{- end }}
      {{- include "holdfast.pod" . | nindent 6 }}
      {{- with (.Values.affinity).nodeAffinity }}
      affinity:
        nodeAffinity: {{ toJson . }}
      {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              {{- include "holdfast.selector" "admission" | nindent 14 }}
      containers:
        - name: admission
          {{- include "holdfast.container" (merge (dict) .Values.image (dict "tag" .Chart.AppVersion)) | nindent 10 }}
          args:
            - admission
            - --listen=:{{ $metricsPort }}
            - --admission-listen=:{{ $port }}
            - --log-level={{ .Values.logLevel }}
            {{- with include "holdfast.namespaces" . }}
            - --namespaces={{ . }}
            {{- end }}
            {{- with .Values.maxDrainSeconds }}
            - --max-drain-seconds={{ int . }}
            {{- end }}
            - {{ printf "--temporal-namespace=%s" .Values.temporal.namespace | quote }}
            {{- include "holdfast.admissionArgs" . | nindent 12 }}
            {{- /* Its queries for players obey the controller's rules for addresses and providers. */}}
            {{- if hasKey (.Values.hooks | default dict) "providers" }}
            - {{ printf "--hook-providers=%s" (join "," .Values.hooks.providers) | quote }}
            {{- end }}
            {{- if hasKey (.Values.hooks | default dict) "denyEndpoints" }}
            - {{ printf "--hook-deny-endpoints=%s" (join "," .Values.hooks.denyEndpoints) | quote }}
            {{- end }}
            {{- range regexFindAll "--hook-(allow|deny|deny-endpoints|providers)[=\n].*" (join "\n" .Values.extraArgs) -1 }}
            - {{ replace "\n" "=" . | quote }}
            {{- end }}
          env:
            {{- range .Values.extraEnv }}
            {{- if regexMatch "^HOLDFAST_HOOK_(ALLOW|DENY|PROVIDERS)" .name }}
            - {{ toJson . }}
            {{- end }}
            {{- end }}
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
          ports:
            - { name: metrics, containerPort: {{ $metricsPort }} }
            - { name: admission, containerPort: {{ $port }} }
          startupProbe:
            httpGet: { path: /healthz, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 90
          livenessProbe:
            httpGet: { path: /healthz, port: metrics }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 3
            timeoutSeconds: 3
            # A slow pod still protects. One without traffic does not.
            failureThreshold: 10
          # Drains are rare, and the default installation must fit on a small cluster with room for an upgrade.
          resources: {{ include "holdfast.resources" (list . ($admission.resources | default (dict "requests" (dict "cpu" (empty $admission.enabled | ternary "100m" "250m") "memory" "128Mi") "limits" (dict "memory" "512Mi")))) }}
          volumeMounts:
            - { name: admission-tls, mountPath: /etc/admission-tls, readOnly: true }
      volumes:
        - name: admission-tls
          secret:
            secretName: {{ ($admission.tls).secretName | default (include "holdfast.generatedCertificate" .) | quote }}
{{- if .Values.podDisruptionBudget.enabled }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: holdfast-admission
  {{- include "holdfast.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "holdfast.selector" "admission" | nindent 6 }}
{{- end }}
{{- end }}
{{- end }}
{{- if contains "pod-removal" $plugins }}
{{- /* In the release's namespace, which may be listed, another Role has the first name. */}}
{{- $name := empty (include "holdfast.namespaces" .) | ternary "holdfast-admission" "holdfast-pod-removal" }}
{{- include "holdfast.grant" (dict "root" . "name" $name "account" $account "rules" (include "holdfast.podRemovalRules" . | fromYamlArray)) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: holdfast-admission
  {{- include "holdfast.metadata" . | nindent 2 }}
rules:
  # The Lease shows whether a controller is left to run hooks, and whether it has Temporal.
  - { apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [holdfast], verbs: [get] }
  # Each stop that it allows gets a record.
  - { apiGroups: [holdfast.dev], resources: [auditrecords], verbs: [create, patch] }
  {{- if .Values.maxDrainSeconds }}
  # A Lease for each drained node records when its drain began.
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, patch, delete] }
  {{- end }}
  {{- if contains "last-replica" $plugins }}
  - { apiGroups: [""], resources: [pods], verbs: [list] }
  {{- if include "holdfast.namespaces" . }}
  - { apiGroups: [""], resources: [pods], verbs: [get] }
  {{- end }}
  # The last admission server deletes itself, and the last allocator, if a PodDisruptionBudget would block a drain forever.
  - { apiGroups: [""], resources: [pods], verbs: [delete] }
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast-admission
  {{- include "holdfast.metadata" . | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: holdfast-admission }
subjects:
  - { kind: ServiceAccount, name: {{ $account }}, namespace: {{ quote .Release.Namespace }} }
{{- end }}
