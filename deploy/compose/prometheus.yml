# Scrapes the controller that runs on this machine (its default port) and the Temporal server.
global:
  scrape_interval: 15s

scrape_configs:
  - job_name: holdfast
    scheme: https
    tls_config: { insecure_skip_verify: true }
    # docs/local-cluster.md says how to write this file.
    authorization: { credentials_file: metrics-token }
    static_configs:
      - targets: ["host.docker.internal:10251"]
  - job_name: temporal
    static_configs:
      - targets: ["temporal:9091"]
