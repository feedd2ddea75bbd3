# enable-template
# The server renders this file itself, so the password stays in its Secret.
log: { stdout: true, level: warn }

persistence:
  # Cannot be changed for an existing database.
  numHistoryShards: 32
  defaultStore: temporal
  visibilityStore: temporal_visibility
  datastores:
    # Each of the four services has both pools. Three pods, during an update, stay under PostgreSQL's default of 100 connections.
    {{- range $schema, $connections := dict "temporal" 6 "temporal_visibility" 2 }}
    {{ $schema }}:
      sql:
        pluginName: postgres12_pgx
        connectProtocol: tcp
        connectAddr: {{ printf "%s:%s" (env "SQL_HOST") (env "SQL_PORT" | default "5432") | toJson }}
        databaseName: {{ env "SQL_DATABASE" | toJson }}
        user: {{ env "SQL_USER" | toJson }}
        password: {{ env "SQL_PASSWORD" | toJson }}
        connectAttributes:
          search_path: {{ $schema }}
          sslmode: {{ env "SQL_SSL_MODE" | default "prefer" | toJson }}
        maxConns: {{ $connections }}
        maxIdleConns: {{ $connections }}
        maxConnLifetime: 1h
    {{- end }}

global:
  membership:
    maxJoinDuration: 30s
    broadcastAddress: {{ env "POD_IP" | toJson }}
  tls:
    refreshInterval: 1m
    {{- range list "internode" "frontend" }}
    {{ . }}:
      server:
        requireClientAuth: true
        certFile: /etc/temporal-tls/tls.crt
        keyFile: /etc/temporal-tls/tls.key
        clientCaFiles: [/etc/temporal-tls/ca.crt]
      client:
        serverName: holdfast-temporal
        rootCaFiles: [/etc/temporal-tls/ca.crt]
    {{- end }}

services:
  {{- range $service, $port := dict "frontend" 7233 "history" 7234 "matching" 7235 "worker" 7239 }}
  {{ $service }}:
    rpc: { grpcPort: {{ $port }}, membershipPort: {{ sub $port 300 }}, bindOnIP: {{ env "POD_IP" | toJson }} }
  {{- end }}

clusterMetadata:
  enableGlobalNamespace: false
  failoverVersionIncrement: 10
  masterClusterName: active
  currentClusterName: active
  clusterInformation:
    active: { enabled: true, initialFailoverVersion: 1, rpcName: frontend, rpcAddress: "holdfast-temporal:7233" }

dynamicConfigClient:
  filepath: /etc/holdfast/dynamic-config.yaml
  pollInterval: 60s
