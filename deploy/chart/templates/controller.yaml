{{- if include "holdfast.hasController" . }}
{{- $temporal := .Values.temporal }}
{{- $temporalKind := include "holdfast.temporalKind" . }}
{{- $tls := $temporal.tls }}
{{- $mountsCertificates := or $tls.ca.secretName $tls.clientCertificate.secretName }}
{{- $servesWebhooks := include "holdfast.admissionIsInController" . }}
{{- $admissionPort := include "holdfast.admissionPort" . }}
{{- $mode := include "holdfast.deploymentMode" . }}
{{- $image := merge (dict) .Values.image (dict "tag" .Chart.AppVersion) }}
apiVersion: apps/v1
kind: {{ include "holdfast.controllerKind" . }}
metadata:
  name: holdfast
  {{- include "holdfast.metadata" . | nindent 2 }}
  {{- if ne $temporalKind "trial" }}
  annotations:
    holdfast.dev/temporal-address: {{ $temporal.address | default "holdfast-temporal:7233" | quote }}
  {{- end }}
spec:
  replicas: {{ .Values.replicas }}
  {{- if eq $mode "replace" }}
  serviceName: holdfast
  # No controller is ready until Temporal is, and with OrderedReady an upgrade would not replace one that is not.
  podManagementPolicy: Parallel
  {{- else }}
  # New replicas stand by, and take over when the last old one stops.
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 100%
      {{- /* If the replicas may not share a node, the new ones might never get one. */}}
      maxUnavailable: {{ if ((.Values.affinity).podAntiAffinity).requiredDuringSchedulingIgnoredDuringExecution }}1{{ else }}0{{ end }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "holdfast.selector" "controller" | nindent 6 }}
  template:
    {{- /* The label replaces the controllers with their Temporal, which they prepare when they start. */}}
    {{- $labels := dict "holdfast.dev/temporal" $temporalKind }}
    {{- $ports := compact (list 10251 (and $servesWebhooks $admissionPort)) }}
    metadata: {{ include "holdfast.componentMetadata" (list . "controller" (merge (dict "labels" $labels) (include "holdfast.portsOutsideMesh" $ports | fromJson))) }}
    spec:
      serviceAccountName: holdfast
      {{- include "holdfast.pod" . | nindent 6 }}
      affinity:
        {{- with .Values.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- /* A choice of nodes must not put both replicas on one. */}}
        {{- if not (hasKey (.Values.affinity | default dict) "podAntiAffinity") }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "holdfast.selector" "controller" | nindent 20 }}
        {{- end }}
      containers:
        - name: controller
          {{- include "holdfast.container" $image | nindent 10 }}
          args:
            - controller
            # No host, so that probes work on IPv4 and IPv6 clusters.
            - --listen=:10251
            - --register-search-attributes
            - --log-level={{ .Values.logLevel }}
            {{- with include "holdfast.namespaces" . }}
            - --namespaces={{ . }}
            {{- end }}
            {{- if gt (int .Values.leaseSeconds) 10 }}
            - --lease-seconds={{ int .Values.leaseSeconds }}
            {{- end }}
            {{- with .Values.kubeProxySyncSeconds }}
            - --kube-proxy-sync-seconds={{ int . }}
            {{- end }}
            {{- with .Values.maxDrainSeconds }}
            - --max-drain-seconds={{ int . }}
            {{- end }}
            {{- if eq (.Values.metricsMode | default "full") "small" }}
            - --metrics-mode=small
            {{- end }}
            {{- range $name, $value := .Values.hooks }}
            - {{ printf "--hook-%s=%s" (kebabcase $name) (join "," $value) | quote }}
            {{- end }}
            {{- with .Values.hookKinds }}
            - --hook-kinds={{ join "," . }}
            {{- end }}
            {{- if (.Values.execHooks).enabled }}
            - --exec-hooks
            {{- end }}
            {{- with .Values.busyboxImage }}
            - {{ printf "--busybox-image=%s" . | quote }}
            {{- end }}
            {{- if include "holdfast.hasAgonesSdk" . }}
            - {{ printf "--agones-sdk-image=%s" (include "holdfast.image" $image) | quote }}
            {{- end }}
            - {{ printf "--restic-image=%s" (include "holdfast.image" $image) | quote }}
            {{- with .Values.imagePullSecrets }}
            {{- $names := list }}
            {{- range . }}{{ $names = append $names .name }}{{ end }}
            - {{ printf "--restic-pull-secrets=%s" (join "," $names) | quote }}
            {{- end }}
            {{- with (.Values.allocator).listName }}
            - {{ printf "--agones-sdk-list-name=%s" . | quote }}
            {{- end }}
            {{- if ne $mode "none" }}
            - --deployments={{ $mode }}
            {{- end }}
            {{- if eq $mode "replace" }}
            - --deployments-bootstrap={{ append (.Values.deployments.bootstrapNamespaces | default (list "kube-system")) .Release.Namespace | uniq | join "," }}
            {{- end }}
            {{- if (.Values.vm).enabled }}
            - --vms
            {{- range $name, $value := .Values.vm.controller }}
            - --vm-{{ kebabcase $name }}={{ join "," $value }}
            {{- end }}
            {{- end }}
            {{- if $servesWebhooks }}
            - --admission-listen=:{{ $admissionPort }}
            {{- include "holdfast.admissionArgs" . | nindent 12 }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_REVISION
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['{{ eq $mode "replace" | ternary "controller-revision-hash" "pod-template-hash" }}']
            - name: HOLDFAST_LEADER_ELECTION_NAMESPACE
              value: {{ quote .Release.Namespace }}
            - name: TEMPORAL_ADDRESS
              value: {{ $temporal.address | default "holdfast-temporal:7233" | quote }}
            - name: TEMPORAL_NAMESPACE
              value: {{ quote $temporal.namespace }}
            {{- if include "holdfast.runsTemporal" . }}
            - name: HOLDFAST_BUILT_IN_TEMPORAL
              value: "true"
            {{- end }}
            {{- if eq $temporalKind "trial" }}
            - name: HOLDFAST_TRIAL_VOLUME_SIZE
              value: {{ quote .Values.trialTemporal.storage.size }}
            {{- end }}
            {{- /* The controller may not read the labels of namespaces, so it cannot evaluate a custom selector. */}}
            {{- if and (not (.Values.admission).namespaceSelector) (include "holdfast.protectsPods" .) }}
            - name: HOLDFAST_EVICTION_WEBHOOK
              value: "true"
            {{- end }}
            {{- if include "holdfast.protectsPods" . }}
            - name: HOLDFAST_WEBHOOKS
              value: "true"
            - name: HOLDFAST_ADMISSION_RESULT_SECONDS
              value: {{ dig "podRemoval" "resultSeconds" 60 (.Values.admission | default dict) | int | quote }}
            - name: HOLDFAST_DISRUPTION_BUDGET
              value: {{ dig "podRemoval" "disruptionBudget" true (.Values.admission | default dict) | quote }}
            {{- end }}
            {{- with include "holdfast.generatedCertificate" . }}
            - name: HOLDFAST_ADMISSION_SECRET
              value: {{ . }}
            {{- end }}
            {{- with include "holdfast.allocatorHosts" . }}
            - name: HOLDFAST_ALLOCATOR_HOSTS
              value: {{ quote . }}
            - name: HOLDFAST_ALLOCATOR_CLIENTS
              value: {{ uniq $.Values.allocator.namespaces | join "," | quote }}
            {{- end }}
            {{- if include "holdfast.hasAllocationApi" . }}
            - name: HOLDFAST_ALLOCATION_API_PORT
              value: "443"
            {{- end }}
            {{- if include "holdfast.usesTls" . }}
            - name: TEMPORAL_TLS
              value: "true"
            {{- end }}
            {{- with $temporal.apiKey.secretName }}
            - name: TEMPORAL_API_KEY
              valueFrom:
                secretKeyRef: { name: {{ quote . }}, key: {{ quote $temporal.apiKey.key }} }
            {{- end }}
            {{- with $tls.serverName }}
            - name: TEMPORAL_TLS_SERVER_NAME
              value: {{ quote . }}
            {{- end }}
            {{- if $tls.ca.secretName }}
            - name: TEMPORAL_TLS_SERVER_CA_CERT_PATH
              value: /etc/temporal-tls/ca.crt
            {{- end }}
            {{- if $tls.clientCertificate.secretName }}
            - name: TEMPORAL_TLS_CLIENT_CERT_PATH
              value: /etc/temporal-tls/tls.crt
            - name: TEMPORAL_TLS_CLIENT_KEY_PATH
              value: /etc/temporal-tls/tls.key
            {{- end }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - name: metrics
              containerPort: 10251
            {{- if $servesWebhooks }}
            - { name: admission, containerPort: {{ $admissionPort }} }
            {{- end }}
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
            httpGet: { path: /readyz{{ if $servesWebhooks }}/admission{{ end }}, port: metrics }
            periodSeconds: 3
            timeoutSeconds: 3
            {{- if $servesWebhooks }}
            # A slow pod still protects. One without traffic does not.
            failureThreshold: 10
            {{- end }}
          resources: {{ include "holdfast.resources" (list . .Values.resources) }}
      {{- if or $mountsCertificates $servesWebhooks }}
          volumeMounts:
            {{- if $servesWebhooks }}
            - { name: admission-tls, mountPath: /etc/admission-tls, readOnly: true }
            {{- end }}
            {{- if $mountsCertificates }}
            - { name: temporal-tls, mountPath: /etc/temporal-tls, readOnly: true }
            {{- end }}
      volumes:
      {{- end }}
      {{- if $servesWebhooks }}
        - name: admission-tls
          secret:
            {{- with include "holdfast.generatedCertificate" . }}
            secretName: {{ quote . }}
            # Only this pod can replace a lost certificate, so it must start without one.
            optional: true
            {{- else }}
            secretName: {{ quote .Values.admission.tls.secretName }}
            {{- end }}
      {{- end }}
      {{- if $mountsCertificates }}
        - name: temporal-tls
          projected:
            sources:
              {{- with $tls.ca.secretName }}
              - secret:
                  name: {{ quote . }}
                  items: [{ key: {{ quote $tls.ca.key }}, path: ca.crt }]
              {{- end }}
              {{- with $tls.clientCertificate.secretName }}
              - secret:
                  name: {{ quote . }}
                  items: [{ key: tls.crt, path: tls.crt }, { key: tls.key, path: tls.key }]
              {{- end }}
      {{- end }}
{{- end }}
