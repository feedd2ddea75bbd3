{{- if and (include "holdfast.hasController" .) (not .Values.temporal.address) }}
{{- $trial := .Values.trialTemporal }}
apiVersion: v1
kind: Service
metadata:
  name: holdfast-temporal
  {{- include "holdfast.metadata" . | nindent 2 }}
spec:
  selector:
    {{- include "holdfast.selector" "temporal" | nindent 4 }}
  ports:
    - { name: grpc, port: 7233, targetPort: grpc }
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
    metadata:
      labels:
        {{- include "holdfast.selector" "temporal" | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      {{- include "holdfast.pod" . | nindent 6 }}
      containers:
        - name: temporal
          {{- include "holdfast.container" $trial.image | nindent 10 }}
          args:
            - server
            - start-dev
            - --ip=0.0.0.0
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
          env:
            - { name: HOME, value: /tmp }
            # For the `temporal` CLI in `kubectl exec`.
            - { name: TEMPORAL_NAMESPACE, value: {{ quote .Values.temporal.namespace }} }
          ports:
            - { name: grpc, containerPort: 7233 }
          readinessProbe:
            grpc: { port: 7233, service: temporal.api.workflowservice.v1.WorkflowService }
            periodSeconds: 3
            timeoutSeconds: 3
          resources: {{ toJson ($trial.resources | default dict) }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: tmp, emptyDir: {} }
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
          requests: { storage: {{ quote $trial.storage.size }} }
{{- end }}
