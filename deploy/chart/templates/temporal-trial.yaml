{{- /* Any change of the pod restarts Temporal at the next upgrade, even that of a file's name. */}}
{{- if eq (include "holdfast.temporalKind" .) "trial" }}
{{- $trial := .Values.trialTemporal }}
{{- $proxy := printf "%s\n%s" (include "holdfast.nginxProcess" .) (.Files.Get "temporal/trial-proxy.conf") }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: holdfast-temporal
  {{- include "holdfast.metadata" . | nindent 2 }}
data:
  {{- dict "tls-true.conf" $proxy | toYaml | nindent 2 }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: holdfast-temporal
  {{- include "holdfast.metadata" . | nindent 2 }}
spec:
  replicas: 1
  serviceName: holdfast-temporal
  # With OrderedReady, an upgrade would not replace a pod that never started, for example with a wrong image.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "holdfast.selector" "temporal" | nindent 6 }}
  template:
    {{- $metadata := dict "labels" (include "holdfast.temporalSelector" . | fromYaml) "annotations" (dict "holdfast.dev/config" (sha256sum $proxy | trunc 16)) }}
    metadata: {{ include "holdfast.podMetadata" (list . (merge $metadata (include "holdfast.portsOutsideMesh" (list 7233) | fromJson))) }}
    spec:
      automountServiceAccountToken: false
      {{- include "holdfast.pod" . | nindent 6 }}
      containers:
        - name: temporal
          {{- include "holdfast.container" $trial.image | nindent 10 }}
          command: {{ list "sh" "-c" (.Files.Get "temporal/trial-start.sh") "temporal" | toJson }}
          args:
            - server
            - start-dev
            - --ip=127.0.0.1
            # A fixed port, so that hooks.denyEndpoints covers it.
            - --http-port=7243
            # The UI has no login. On loopback, only `kubectl port-forward` reaches it.
            - --ui-ip=127.0.0.1
            - {{ printf "--namespace=%s" .Values.temporal.namespace | quote }}
            {{- range .Files.Get "generated/search-attributes.yaml" | fromYamlArray }}
            - --search-attribute={{ .name }}={{ .type }}
            {{- end }}
            - --db-filename=/data/temporal.db
            - --sqlite-pragma=journal_mode=WAL
            - --log-level=warn
            # Task queue partitions only add latency on a single server.
            - --dynamic-config-value=matching.numTaskqueueReadPartitions=1
            - --dynamic-config-value=matching.numTaskqueueWritePartitions=1
            # A dead node closes no connection. Without these pings, its controller's open polls would swallow tasks for a minute.
            - --dynamic-config-value=frontend.keepAliveTime="3s"
            - --dynamic-config-value=frontend.keepAliveTimeout="5s"
          env:
            - { name: HOME, value: /tmp }
            # Temporal does not start without a user name, and an assigned ID has none.
            - { name: USER, value: temporal }
            {{- if .Values.singleNode }}
            # By default Go lets its heap double between collections. Unlike a limit, this cannot make it collect without pause.
            - { name: GOGC, value: "40" }
            {{- end }}
            # For trial-start.sh, and the `temporal` CLI in `kubectl exec`.
            - { name: TEMPORAL_NAMESPACE, value: {{ quote .Values.temporal.namespace }} }
          # The kubelet cannot reach loopback.
          startupProbe:
            exec: { command: [temporal, operator, cluster, health, --address=127.0.0.1:7233] }
            periodSeconds: 1
            timeoutSeconds: 10
            failureThreshold: 600
          resources: {{ include "holdfast.resources" (list . $trial.resources) }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
        - {{ include "holdfast.temporalProxy" (list . "tls-true.conf") | indent 10 | trim }}
          ports:
            - { name: grpc, containerPort: 7233 }
          readinessProbe:
            tcpSocket: { port: grpc }
            periodSeconds: 1
      volumes:
        - { name: tmp, emptyDir: {} }
        - { name: config, configMap: { name: holdfast-temporal } }
        - { name: tls, secret: { secretName: holdfast-temporal-server } }
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $trial.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          {{- /* A StatefulSet's template cannot change, so it keeps its size. The controller enlarges the claim. */}}
          {{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace "holdfast-temporal" | dig "spec" "volumeClaimTemplates" (list dict) | first }}
          requests: { storage: {{ dig "spec" "resources" "requests" "storage" $trial.storage.size $installed | quote }} }
{{- if (.Values.vm).enabled }}
---
# The VMs of a drained node need Temporal to move. The controller sets this label while Temporal's node has any.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: holdfast-temporal-after-vms
  {{- include "holdfast.metadata" . | nindent 2 }}
spec:
  minAvailable: 1
  selector:
    matchLabels:
      {{- include "holdfast.temporalSelector" . | nindent 6 }}
      compute.holdfast.dev/protected: "true"
{{- end }}
{{- end }}
