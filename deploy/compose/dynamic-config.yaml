# Dynamic config of the Temporal server in docker-compose.yml. New search attributes must be visible immediately,
# or a worker that starts right after their registration fails its startup check.
system.forceSearchAttributesCacheRefreshOnRead:
  - value: true
# A dead node closes no connection. Without these pings, its controller's open polls would swallow tasks for a minute.
frontend.keepAliveTime:
  - value: 3s
frontend.keepAliveTimeout:
  - value: 5s
