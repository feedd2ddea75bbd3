{{- /* Temporal's production server. Its configuration is in the folder `temporal`. */}}
{{- if eq (include "holdfast.temporalKind" .) "postgres" }}
{{- $ui := dict "host" "127.0.0.1" "port" 8233 "enableUi" true "temporalGrpcAddress" "127.0.0.1:7233" "defaultNamespace" .Values.temporal.namespace "cors" (dict "cookieInsecure" true "allowOrigins" (list "http://localhost:8233")) }}
{{- $files := dict "ui.yaml" (toYaml $ui) "proxy.conf" (printf "%s\n%s" (include "holdfast.nginxProcess" .) (.Files.Get "temporal/loopback-proxy.conf")) }}
{{- range list "server.yaml" "dynamic-config.yaml" }}
  {{- $_ := set $files . ($.Files.Get (printf "temporal/%s" .)) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: holdfast-temporal-server
  {{- include "holdfast.metadata" . | nindent 2 }}
data:
  {{- toYaml $files | nindent 2 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: holdfast-temporal
  {{- include "holdfast.metadata" . | nindent 2 }}
spec:
  replicas: 2
  # Time for a new pod to take over its shards before an old one stops.
  minReadySeconds: 5
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels:
      {{- include "holdfast.temporalSelector" . | nindent 6 }}
  template:
    {{- $annotations := dict "holdfast.dev/config" (toJson $files | sha256sum | trunc 16) }}
    {{- /* Those of temporal/server.yaml. The servers call each other by pod address, with a mutual TLS of their own. */}}
    {{- $ports := list 7233 7234 7235 7239 6933 6934 6935 6939 }}
    {{- range list "traffic.sidecar.istio.io/excludeOutboundPorts" "config.linkerd.io/skip-outbound-ports" }}
      {{- $_ := set $annotations . (join "," $ports) }}
    {{- end }}
    {{- $metadata := dict "labels" (include "holdfast.temporalSelector" . | fromYaml) "annotations" $annotations }}
    metadata: {{ include "holdfast.podMetadata" (list . (merge $metadata (include "holdfast.portsOutsideMesh" $ports | fromJson))) }}
    spec:
      automountServiceAccountToken: false
      hostname: temporal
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
              {{- include "holdfast.temporalSelector" . | nindent 14 }}
      containers:
        - name: temporal
          {{- include "holdfast.temporalContainer" (list . "server") | nindent 10 }}
          # The client certificate is the authorization, so the server needs no authorizer.
          command: {{ include "holdfast.postgresCommand" (list . (print (.Files.Get "temporal/wait-for-database.sh") "exec temporal-server --config-file=/etc/holdfast/server.yaml --allow-no-auth start")) }}
          env:
            # Temporal does not start without a user name and a home, and an assigned ID has neither.
            - { name: USER, value: temporal }
            - { name: HOME, value: /tmp }
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            {{- include "holdfast.postgresEnv" . | nindent 12 }}
          ports:
            - { name: grpc, containerPort: 7233 }
          # The kubelet has no client certificate. The server listens once it has joined the others.
          readinessProbe:
            tcpSocket: { port: grpc }
            periodSeconds: 2
          resources: {{ include "holdfast.resources" (list . (.Values.temporal.postgres.resources | default (dict "requests" (dict "cpu" "250m" "memory" "512Mi")))) }}
          volumeMounts: {{- include "holdfast.temporalMounts" . | indent 10 }}
            - { name: postgres-ca, mountPath: /etc/postgres-ca, readOnly: true }
        - {{ include "holdfast.temporalProxy" (list . "proxy.conf") | indent 10 | trim }}
        # The UI has no login. On loopback, only `kubectl port-forward` reaches it.
        - name: ui
          {{- include "holdfast.temporalContainer" (list . "ui") | nindent 10 }}
          command: [/home/ui-server/ui-server, --root=/etc, --config=holdfast, --env=ui, start]
          resources: {{ include "holdfast.fixedResources" (list . "10m" "64Mi") }}
          volumeMounts:
            - { name: config, mountPath: /etc/holdfast, readOnly: true }
      volumes:
        - { name: config, configMap: { name: holdfast-temporal-server } }
        - { name: tls, secret: { secretName: holdfast-temporal-server } }
        {{- include "holdfast.postgresCaVolume" . | nindent 8 }}
{{- if .Values.podDisruptionBudget.enabled }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: holdfast-temporal
  {{- include "holdfast.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "holdfast.temporalSelector" . | nindent 6 }}
{{- end }}
{{- end }}
