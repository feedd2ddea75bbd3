# Temporal with PostgreSQL, its UI and Prometheus, for trying Holdfast against a cluster of your own.
# It starts no cluster and no controller. After `docker compose up -d`, run these against your current context:
#
#   npm run -s holdfast -- install
#   npm run -s holdfast -- controller
#
# To run everything in kind, k3d or Docker Desktop instead, see docs/local-cluster.md.
# Ports are bound to loopback because there is no authentication.
name: holdfast

x-database: &database
  DB: postgres12
  DB_PORT: 5432
  POSTGRES_SEEDS: postgresql
  POSTGRES_USER: temporal
  POSTGRES_PWD: ${POSTGRES_PASSWORD:-temporal}
  SQL_PASSWORD: ${POSTGRES_PASSWORD:-temporal}

services:
  postgresql:
    image: postgres:16.10
    environment:
      POSTGRES_USER: temporal
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:-temporal}
    volumes: [database:/var/lib/postgresql/data]
    healthcheck:
      test: [CMD, pg_isready, --username, temporal]
      interval: 5s
      timeout: 5s
      retries: 30

  temporal-schema:
    image: temporalio/admin-tools:1.31.7
    depends_on:
      postgresql: { condition: service_healthy }
    environment: *database
    volumes: [./deploy/compose/schema.sh:/holdfast/schema.sh:ro]
    entrypoint: [/bin/sh, /holdfast/schema.sh]
    restart: on-failure:5

  temporal:
    image: temporalio/server:1.31.7
    depends_on:
      temporal-schema: { condition: service_completed_successfully }
    environment:
      <<: *database
      BIND_ON_IP: 0.0.0.0
      DYNAMIC_CONFIG_FILE_PATH: /etc/temporal/config/dynamicconfig/holdfast.yaml
      PROMETHEUS_ENDPOINT: 0.0.0.0:9091
    volumes: [./deploy/compose/dynamic-config.yaml:/etc/temporal/config/dynamicconfig/holdfast.yaml:ro]
    ports: ["127.0.0.1:7233:7233"]
    healthcheck:
      test: [CMD, nc, -z, localhost, "7233"]
      interval: 5s
      timeout: 3s
      retries: 60
      start_period: 20s
    restart: unless-stopped

  temporal-namespace:
    image: temporalio/admin-tools:1.31.7
    depends_on:
      temporal: { condition: service_healthy }
    environment:
      TEMPORAL_ADDRESS: temporal:7233
      TEMPORAL_NAMESPACE: default
    volumes: [./deploy/compose/namespace.sh:/holdfast/namespace.sh:ro]
    entrypoint: [/bin/sh, /holdfast/namespace.sh]
    restart: on-failure:10

  temporal-ui:
    image: temporalio/ui:2.49.1
    depends_on:
      temporal: { condition: service_healthy }
    environment:
      TEMPORAL_ADDRESS: temporal:7233
    ports: ["127.0.0.1:8080:8080"]
    restart: unless-stopped

  prometheus:
    image: prom/prometheus:v3.13.5
    volumes:
      - ./deploy/compose:/etc/prometheus:ro
      - metrics:/prometheus
    extra_hosts: ["host.docker.internal:host-gateway"]
    ports: ["127.0.0.1:9090:9090"]
    restart: unless-stopped

volumes:
  database:
  metrics:
